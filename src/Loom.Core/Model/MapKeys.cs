using System.Text;

namespace Loom.Store.Model;

/// <summary>The role that a key has in the map to which it belongs.</summary>
internal enum MapPart
{
    /// <summary>
    /// The key is not a record, an index entry or the state of an index, so the store gives it no meaning.
    /// </summary>
    None,

    /// <summary>The key holds a record.</summary>
    Record,

    /// <summary>The definition of an index, or a key beside it that says what state the index is in.</summary>
    IndexState,

    /// <summary>
    /// A key that only the store writes: an index entry, or a record's list of entries.
    /// </summary>
    Derived,
}

/// <summary>
/// Builds and parses the keys of one map. This is a stored format, and the store and every client must agree on it.
/// <code>
/// NAME/r/ID                        a record; ID is its key as text
/// NAME/.version                    exists once a record may have a version above 1
/// NAME/.indexes/INDEX              the definition of an index (IndexDefinition); deleting it drops the index
/// NAME/.indexes/INDEX/built        every record has its entries
/// NAME/.indexes/INDEX/is/JSON      a copy of the definition, which the store makes to have it in memory
/// NAME/.indexes/INDEX/problem      why the last build failed, as text
/// NAME/.indexes/INDEX/duplicates   the records that share a value of a unique index, as text
/// NAME/.indexes/INDEX/dropping     the index is dropped, and has entries left; each delete of this key deletes more
/// NAME/.processes/LEASE            a running process that has declared the map; the value lists its indexes
/// NAME/i/INDEX/VALUE 00 ID         an entry; its value is ID
/// NAME/i/.entries/ID 00 FF LIST    the entries that the record has (IndexList)
/// </code>
/// INDEX is <see cref="IndexDefinition.Id"/>. All that apply needs is in the keys, so it never reads a value from disk.
/// </summary>
/// <param name="name">The name of the map in UTF-8.</param>
internal sealed class MapKeys(ReadOnlyMemory<byte> name)
{
    public const string Built = "built";
    public const string Dropping = "dropping";
    public const string Problem = "problem";
    public const string Duplicates = "duplicates";

    /// <summary>The start of the state whose key holds a copy of the definition.</summary>
    public const string Copy = "is/";

    /// <summary>
    /// The indexed value of a record that lacks a member whose default is not known. It is no text, so no other value
    /// equals it. Queries fail while an index has it, because the record may belong anywhere.
    /// </summary>
    public static ReadOnlyMemory<byte> UnknownValue { get; } = new byte[] { 0xFF };

    private static ReadOnlySpan<byte> RecordsMark => "/r/"u8;

    private static ReadOnlySpan<byte> DerivedMark => "/i/"u8;

    private static ReadOnlySpan<byte> StateMark => "/.indexes/"u8;

    private static ReadOnlySpan<byte> ListsMark => "/i/.entries/"u8;

    /// <summary>
    /// The two bytes that end the record's id in the key that lists a record's index entries. The byte FF occurs in no
    /// text, and the zero before it keeps those keys in the order of their records.
    /// </summary>
    private static ReadOnlySpan<byte> EndOfId => [0, 0xFF];

    public MapKeys(string name)
        : this(Bytes.Strict.GetBytes(name)) { }

    public ReadOnlyMemory<byte> Name => name;

    public KeyRange Records => KeyRange.Prefix(Join(RecordsMark));

    /// <summary>
    /// The range of the keys that only the store writes: index entries and entry lists.
    /// </summary>
    public KeyRange Derived => KeyRange.Prefix(Join(DerivedMark));

    public KeyRange IndexStates => KeyRange.Prefix(Join(StateMark));

    public KeyRange Processes => KeyRange.Prefix(Join("/.processes/"u8));

    public byte[] Version => Join("/.version"u8);

    /// <summary>
    /// Returns the role that a key would have in a map, by its shape alone. No map's name has a part r or i, so the
    /// first such part of the key decides.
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
                : rest.StartsWith(DerivedMark) ? MapPart.Derived
                : rest.StartsWith(StateMark) ? MapPart.IndexState
                : MapPart.None;
            if (part != MapPart.None)
            {
                return part;
            }
        }

        return MapPart.None;
    }

    /// <summary>
    /// Returns whether a key may be one of the <see cref="IndexStates"/> of any map. It is never false for such a key.
    /// </summary>
    public static bool MayBeIndexState(ReadOnlySpan<byte> key) => key.IndexOf(StateMark) >= 0;

    /// <summary>
    /// Returns whether a write to <paramref name="written"/> may make the store change a key in
    /// <paramref name="read"/>, because it maintains the indexes of a map. The result may be true although nothing
    /// changes.
    /// </summary>
    public static bool MayDerive(KeyRange written, KeyRange read)
    {
        if (written.IsSingle || read.IsSingle)
        {
            ReadOnlyMemory<byte> key = read.IsSingle ? read.Start : written.Start;
            MapPart part = PartOf(key.Span, out int length);
            MapPart unaffected = read.IsSingle ? MapPart.Record : MapPart.Derived;
            return part != MapPart.None
                && part != unaffected
                && new MapKeys(key[..length]).MayDeriveHere(written, read);
        }

        // A range that has only some of a map's index keys begins or ends inside that map, as does one with only some
        // of its records. If neither range is so, each has the whole map or none of it, and the two overlap anyway.
        foreach (
            ReadOnlyMemory<byte> end in (ReadOnlySpan<ReadOnlyMemory<byte>>)
                [written.Start, written.End, read.Start, read.End]
        )
        {
            if (MayDeriveNear(end, written, read))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns whether an indexed value is unknown, or a tuple with a null in it. As in SQL, such values never collide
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

    /// <summary>Returns the id in the key of a record.</summary>
    public ReadOnlyMemory<byte> IdOf(ReadOnlyMemory<byte> record) => record[(name.Length + RecordsMark.Length)..];

    public byte[] Definition(string index) => Join(StateMark, Utf8(index));

    /// <summary>Returns one of the keys that say what state an index is in.</summary>
    /// <param name="index">The id of the index.</param>
    /// <param name="state"><see cref="Built"/>, <see cref="Problem"/>,
    /// <see cref="Dropping"/> or <see cref="Duplicates"/>.</param>
    public byte[] State(string index, string state) => Join(StateMark, Utf8($"{index}/{state}"));

    /// <summary>
    /// Splits a key of <see cref="IndexStates"/> into the index's id and the state. The state is empty for the
    /// definition itself.
    /// </summary>
    public (string Index, string State) ReadState(ReadOnlySpan<byte> key)
    {
        string rest = Encoding.UTF8.GetString(key[(name.Length + StateMark.Length)..]);
        int slash = rest.IndexOf('/', StringComparison.Ordinal);
        return slash < 0 ? (rest, "") : (rest[..slash], rest[slash..] is "/" ? "/" : rest[(slash + 1)..]);
    }

    public KeyRange Entries(string index) => KeyRange.Prefix(EntryPrefix(index));

    /// <summary>Returns the range of the entries of all records that have this value in an index.</summary>
    public KeyRange Entries(string index, ReadOnlySpan<byte> value) => KeyRange.Prefix(Entry(index, value, []));

    public byte[] Entry(string index, ReadOnlySpan<byte> value, ReadOnlySpan<byte> id) =>
        EntryAfter(EntryPrefix(index), value, id);

    /// <summary>Returns the prefix of the keys of all entries of an index.</summary>
    public byte[] EntryPrefix(string index) => Join(DerivedMark, Utf8(index + "/"));

    /// <summary>
    /// Returns the key of the index entry for an indexed value and a record's id, for a caller that has cached the
    /// <see cref="EntryPrefix"/> of that index.
    /// </summary>
    public static byte[] EntryAfter(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> value, ReadOnlySpan<byte> id) =>
        Concat(prefix, value, [0], id);

    /// <summary>
    /// Returns the record's id at the end of an entry's key. No part of an id contains the byte 00, so the separators
    /// tell where the id starts.
    /// </summary>
    /// <param name="entry">The key of the entry.</param>
    /// <param name="idParts">How many parts the keys of the map have: one, or the length of their tuple.</param>
    public static ReadOnlySpan<byte> IdInEntry(ReadOnlySpan<byte> entry, int idParts)
    {
        int separator = entry.Length;
        for (int part = 0; part < idParts && separator >= 0; part++)
        {
            separator = entry[..separator].LastIndexOf((byte)0);
        }

        return entry[(separator + 1)..];
    }

    /// <summary>Returns the range of the entries with <see cref="UnknownValue"/>.</summary>
    public KeyRange Unknown(string index) => Entries(index, UnknownValue.Span);

    /// <summary>Returns the prefix of the key that lists the index entries of a record.</summary>
    public byte[] ListPrefix(ReadOnlySpan<byte> id) => Concat(name.Span, ListsMark, id, EndOfId);

    /// <summary>Splits the key of a record's entry list into the record's id and the list.</summary>
    public (ReadOnlyMemory<byte> Id, IndexList List) ReadList(ReadOnlyMemory<byte> key)
    {
        ReadOnlyMemory<byte> rest = key[(name.Length + ListsMark.Length)..];
        int end = rest.Span.IndexOf(EndOfId);
        return end < 0 ? (rest, default) : (rest[..end], IndexList.Read(rest[(end + EndOfId.Length)..]) ?? default);
    }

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

    /// <summary>
    /// Returns whether a write to <paramref name="written"/> may change index keys in <paramref name="read"/>
    /// (<see cref="MayDerive"/>), in any map in which <paramref name="key"/> could lie. Such a map's name is the key up
    /// to one of its slashes.
    /// </summary>
    private static bool MayDeriveNear(ReadOnlyMemory<byte> key, KeyRange written, KeyRange read)
    {
        for (int length = 0; length < key.Length; length++)
        {
            if (key.Span[length] == '/' && new MapKeys(key[..length]).MayDeriveHere(written, read))
            {
                return true;
            }
        }

        return false;
    }

    private bool MayDeriveHere(KeyRange written, KeyRange read) =>
        written.Overlaps(IndexStates)
            ? read.Overlaps(Derived) || read.Overlaps(IndexStates)
            : written.Overlaps(Records) && read.Overlaps(Derived);

    private byte[] Join(ReadOnlySpan<byte> mark, ReadOnlySpan<byte> rest = default) =>
        Concat(name.Span, mark, rest, []);
}
