using System.Text;

namespace Loom.Core.Model;

/// <summary>The role that some bytes would have in a map, by their shape. Only the catalog gives a map any effect.</summary>
internal enum MapPart
{
    None,

    /// <summary>The key of a record.</summary>
    Record,

    /// <summary>The position of an entry in an index.</summary>
    Entry,

    /// <summary>A key that carries the indexed values of a record which is older than the index.</summary>
    Fill,
}

/// <summary>Builds and parses the keys of one map, and the positions in its indexes.</summary>
/// <remarks>
/// <code>
/// NAME/r/ID                  a record; ID is its key as text
/// NAME/.version              says whether a write must read the old record first
/// NAME/.table                exists while the map is a table of EF Core; each write of its rows has a condition on it
/// NAME/.seeds/ID             a row of such a table as HasData last gave it
/// NAME/.updates/UPDATE       how far the call of UpdateInStepsAsync with this name has come
/// NAME/.INDEX/.dropped       exists once a deployment has dropped that index
/// NAME/~fill/SLOT/ID         a fill key, which only the store writes; its value is empty
/// NAME/i/INDEX/VALUE 00 ID   the position of an entry; INDEX is IndexDefinition.Id
/// </code>
/// <para>A position is no key. It is how a request names a map, an index and a bound (<see cref="RangeSource.Index"/>),
/// and says nothing about how the store keeps entries.</para>
/// <para>Fill keys sort behind the records. So a delete of a whole map in steps never meets one that is still needed.</para>
/// </remarks>
/// <param name="name">The name of the map in UTF-8.</param>
internal sealed class MapKeys(ReadOnlyMemory<byte> name)
{
    /// <summary>
    /// The indexed value of a record that lacks a member whose default is not known, or that a build cannot read. It is
    /// no text, so no other value equals it. Queries pass over an index while it has this, because the record may belong anywhere.
    /// </summary>
    public static ReadOnlyMemory<byte> UnknownValue { get; } = new byte[] { 0xFF };

    private static ReadOnlySpan<byte> RecordsMark => "/r/"u8;

    private static ReadOnlySpan<byte> EntriesMark => "/i/"u8;

    private static ReadOnlySpan<byte> FillMark => "/~fill/"u8;

    private static ReadOnlySpan<byte> UpdatesMark => "/.updates/"u8;

    private static ReadOnlySpan<byte> TableMark => "/.table"u8;

    public MapKeys(string name)
        : this(Bytes.Strict.GetBytes(name)) { }

    public ReadOnlyMemory<byte> Name => name;

    public KeyRange Records => KeyRange.Prefix(Join(RecordsMark));

    public KeyRange AllFillKeys => KeyRange.Prefix(Join(FillMark));

    /// <summary>All keys of the map.</summary>
    public KeyRange Whole => KeyRange.Prefix(Join("/"u8));

    public byte[] Version => Join("/.version"u8);

    /// <summary>
    /// The key that exists while the map is a table of EF Core. A transaction shows by a condition on this key that it
    /// keeps the table's rules.
    /// </summary>
    public byte[] Table => Join(TableMark);

    /// <summary>The rows of a table as <c>HasData</c> last gave them, each under its id.</summary>
    public KeyRange Seeds => KeyRange.Prefix(Join("/.seeds/"u8));

    /// <summary>The states of all updates with a name.</summary>
    public KeyRange Updates => KeyRange.Prefix(Join(UpdatesMark));

    /// <summary>Returns whether the name of a map has the form of a table's, which is <c>DATABASE/Table</c>.</summary>
    public static bool MayBeTable(ReadOnlySpan<byte> name) => name.Count((byte)'/') == 1;

    /// <summary>Returns the map of a key that has the form of <see cref="Table"/>, or null for any other key.</summary>
    public static MapKeys? OfTableKey(ReadOnlyMemory<byte> key) =>
        key.Span.EndsWith(TableMark)
        && MayBeTable(key.Span[..^TableMark.Length])
        && PartOf(key.Span, out _) == MapPart.None
            ? new(key[..^TableMark.Length])
            : null;

    /// <summary>Returns the start of a record's key that all records of its map share, or no bytes for any other key.</summary>
    public static ReadOnlyMemory<byte> RecordPrefixOf(ReadOnlyMemory<byte> key) =>
        PartOf(key.Span, out int nameLength) == MapPart.Record ? key[..(nameLength + RecordsMark.Length)] : default;

    /// <summary>Returns whether a key has the form of the state of an update with a name.</summary>
    public static bool IsUpdate(ReadOnlySpan<byte> key) =>
        key[..(key.LastIndexOf((byte)'/') + 1)].EndsWith(UpdatesMark) && PartOf(key, out _) == MapPart.None;

    /// <summary>Returns the key which shows that the map once had an index, so that a rollback may bring that back.</summary>
    public byte[] Dropped(string index) => Join(Bytes.Strict.GetBytes($"/.{index}/.dropped"));

    /// <summary>
    /// Returns the role that a key would have in a map, by its shape alone. No map's name has a part r, i or ~fill,
    /// so the first such part of the key decides.
    /// </summary>
    /// <param name="key">Any key.</param>
    /// <param name="nameLength">How many bytes at the start of the key are the name of that map.</param>
    public static MapPart PartOf(ReadOnlySpan<byte> key, out int nameLength)
    {
        for (nameLength = 0; key[nameLength..].IndexOf((byte)'/') is >= 0 and int slash; nameLength++)
        {
            nameLength += slash;
            ReadOnlySpan<byte> rest = key[nameLength..];
            MapPart part =
                rest.StartsWith(RecordsMark) ? MapPart.Record
                : rest.StartsWith(EntriesMark) ? MapPart.Entry
                : rest.StartsWith(FillMark) ? MapPart.Fill
                : MapPart.None;
            if (part != MapPart.None)
            {
                return part;
            }
        }

        return MapPart.None;
    }

    /// <summary>Returns whether an application could have given this name to a map.</summary>
    public static bool IsName(ReadOnlyMemory<byte> name) =>
        System.Text.Unicode.Utf8.IsValid(name.Span)
        && !Encoding.UTF8.GetString(name.Span).Split('/').Any(part => part is "" or "r" or "i" or "~fill" or ['.', ..]);

    /// <summary>Returns how many bytes at the start of a position name its map and its index, or 0 if it is none.</summary>
    public static int EntryPrefixLength(ReadOnlySpan<byte> position)
    {
        if (PartOf(position, out int nameLength) != MapPart.Entry)
        {
            return 0;
        }

        int idAt = nameLength + EntriesMark.Length;
        int idLength = position[idAt..].IndexOf((byte)'/');
        return idLength < 0 ? 0 : idAt + idLength + 1;
    }

    /// <summary>Returns the map and the id of the index in which a range of positions lies, or null if there is none.</summary>
    public static (ReadOnlyMemory<byte> Map, ReadOnlyMemory<byte> Id)? IndexOf(KeyRange positions)
    {
        ReadOnlyMemory<byte> prefix = positions.Start[..EntryPrefixLength(positions.Start.Span)];
        if (prefix.IsEmpty || positions.IsSingle || !KeyRange.Prefix(prefix).Covers(positions))
        {
            return null;
        }

        _ = PartOf(prefix.Span, out int nameLength);
        return (prefix[..nameLength], prefix[(nameLength + EntriesMark.Length)..^1]);
    }

    /// <summary>
    /// Returns whether a write to <paramref name="written"/> may change index entries or fill keys in
    /// <paramref name="read"/>, although the two do not overlap. The result may be true although nothing changes.
    /// </summary>
    public static bool MayDerive(KeyRange written, KeyRange read)
    {
        if (
            PartOf(read.Start.Span, out int nameLength) is MapPart.Entry or MapPart.Fill
            && written.Overlaps(new MapKeys(read.Start[..nameLength]).Records)
        )
        {
            return true;
        }

        // A read that starts before a map's fill keys, and behind a written record, also starts inside that map.
        bool mayWriteRecord = !written.IsSingle || PartOf(written.Start.Span, out _) == MapPart.Record;
        return mayWriteRecord
            && !read.IsSingle
            && MayDeleteFillKeys(written.IsSingle ? written.Start : written.End, read);
    }

    /// <summary>Returns whether a write that ends at a key inside a map may delete fill keys of that map in a range.</summary>
    private static bool MayDeleteFillKeys(ReadOnlyMemory<byte> last, KeyRange read)
    {
        ReadOnlySpan<byte> common = last.Span[..last.Span.CommonPrefixLength(read.Start.Span)];
        int inside = read.IsOpenEnded() ? 0 : common.CommonPrefixLength(read.End.Span);

        // Each slash that both share may end the name of that map. If the read's end shares all of "/~fill/" too, the read
        // starts among the fill keys, which the caller has handled.
        for (int slash = Math.Max(0, inside - FillMark.Length); slash < common.Length; slash++)
        {
            if (
                common[slash] == '/'
                && last.Span[slash..].SequenceCompareTo(RecordsMark) >= 0
                && read.Start.Span[slash..].SequenceCompareTo(FillMark) <= 0
                && (slash >= inside || read.End.Span[slash..].SequenceCompareTo(FillMark) > 0)
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns whether an indexed value is unknown, null, or a tuple with a null in it. As in SQL, such values never collide
    /// in a unique index.
    /// </summary>
    public static bool HasNull(ReadOnlySpan<byte> value)
    {
        foreach (Range part in value.Split((byte)0))
        {
            if (value[part] is [1] or [0xFF])
            {
                return true;
            }
        }

        return false;
    }

    public byte[] Record(ReadOnlySpan<byte> id) => Join(RecordsMark, id);

    /// <summary>Returns the key that holds the state of the update with this name.</summary>
    public byte[] Update(string update) => Join(UpdatesMark, Utf8(update));

    /// <summary>Returns the id in the key of a record.</summary>
    public ReadOnlyMemory<byte> IdOf(ReadOnlyMemory<byte> record) => record[(name.Length + RecordsMark.Length)..];

    public KeyRange Entries(string index) => KeyRange.Prefix(EntryPrefix(index));

    /// <summary>Returns the range of the entries of all records that have this value in an index.</summary>
    public KeyRange Entries(string index, ReadOnlySpan<byte> value) => KeyRange.Prefix(Entry(index, value, []));

    public byte[] Entry(string index, ReadOnlySpan<byte> value, ReadOnlySpan<byte> id) =>
        Concat(EntryPrefix(index), value, [0], id);

    /// <summary>Returns the prefix of the positions of all entries of an index.</summary>
    public byte[] EntryPrefix(string index) => Join(EntriesMark, Utf8(index + "/"));

    /// <summary>Returns the range of the entries with <see cref="UnknownValue"/>.</summary>
    public KeyRange Unknown(string index) => Entries(index, UnknownValue.Span);

    /// <summary>Returns the range of the fill keys of the index that has this slot.</summary>
    public KeyRange FillKeys(byte slot) =>
        KeyRange.Prefix(Join(FillMark, Utf8(Convert.ToHexStringLower([slot]) + "/")));

    /// <summary>Returns the id of the record for which a fill key stands.</summary>
    public ReadOnlyMemory<byte> IdOfFillKey(ReadOnlyMemory<byte> key) =>
        key[(name.Length + FillMark.Length + "00/".Length)..];

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>
    /// Joins four spans with one allocation. For more than three spreads, a collection expression would fill a list
    /// first, and then copy that.
    /// </summary>
    private static byte[] Concat(
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> third,
        ReadOnlySpan<byte> fourth
    )
    {
        byte[] key = new byte[first.Length + second.Length + third.Length + fourth.Length];
        first.CopyTo(key);
        second.CopyTo(key.AsSpan(first.Length));
        third.CopyTo(key.AsSpan(first.Length + second.Length));
        fourth.CopyTo(key.AsSpan(key.Length - fourth.Length));
        return key;
    }

    private byte[] Join(ReadOnlySpan<byte> mark, ReadOnlySpan<byte> rest = default) =>
        Concat(name.Span, mark, rest, []);
}
