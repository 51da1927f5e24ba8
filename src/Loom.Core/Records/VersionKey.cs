using Loom.Core.Shapes;
using static Loom.LowLevel.Conditions;

namespace Loom.Core.Records;

/// <summary>
/// The value of a map's key <c>NAME/.version</c>. It tells a writer whether it may replace a record without reading it (rule X8).
/// </summary>
/// <remarks>
/// The key is missing while one class alone has written the map. It holds the <see cref="MapShape.Stamp"/> once the shape has changed.
/// It is empty for good once a record may have what no shape lists, such as a version above 1. Each of these is written before the
/// first record that needs it. If the key is deleted together with all records, the next new record brings it back.
/// </remarks>
/// <param name="Text">The value, or null if the key is missing.</param>
internal readonly record struct VersionKey(string? Text)
{
    /// <summary>Whether each write must read the old record, even a delete, because that may have a higher version.</summary>
    public bool RequiresRead => Text is "";

    public static VersionKey Of(KeyValue? pair) => new(pair is null ? null : KeyText.Of(pair.Value));

    /// <summary>Returns the write after which <see cref="RequiresRead"/> is true.</summary>
    public static PutOperation RequireReads(byte[] key) => new(key, default);

    /// <summary>Returns the condition that the key still has this value.</summary>
    public Compare IsUnchanged(byte[] key) => Text is null ? Missing(key) : Value(key) == Text;
}

/// <summary>What a process has last seen of the stored shape of a map.</summary>
/// <param name="Key">A value that the version key had before the shape was read.</param>
/// <param name="Unknown">What that shape has, and the classes of the process lack.</param>
internal sealed record SeenShape(VersionKey Key, UnknownMembers Unknown)
{
    /// <summary>The <see cref="MapShape.Stamp"/> of that shape, or null if it has none or could not be read.</summary>
    public string? Stamp { get; init; }

    /// <summary>Whether a put loses nothing without a read of the old record, as long as the version key is unchanged.</summary>
    public bool AllowsBlindPut => Unknown.IsEmpty && Key.Text == Stamp;
}
