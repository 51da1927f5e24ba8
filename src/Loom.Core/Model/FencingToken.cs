using System.Globalization;
using System.Text;

namespace Loom;

/// <summary>
/// Proves which holder of a lock makes a write. Each later holder of the same lock has a greater token, also after a
/// restore from a backup. Send it along to another system, such as a file server, so that it can refuse a write with a
/// smaller token than it has seen.
/// </summary>
/// <remarks>
/// The epoch grows with each restore. Tokens go on growing if the restore raises the revision above all that were used,
/// which it does by itself only for the clusters in its archive. Suppose that two clusters are restored from
/// <em>one</em> single backup, one after the other. They have the same epoch, and start at the same revision. So restore
/// the second with a <c>--bump-revision</c> (<c>LoomBackup</c>) that is larger by 1,000,000,000.
/// </remarks>
public sealed record FencingToken : IComparable<FencingToken>
{
    /// <summary>Creates a token from its parts, for example in a process to which the holder has sent them.</summary>
    public FencingToken(long epoch, Revision revision, ReadOnlyMemory<byte> key)
    {
        Epoch = epoch;
        Revision = revision;
        Key = key;
    }

    /// <summary>A number that grows with each restore of the cluster (<see cref="StoreInfo.Epoch"/>).</summary>
    public long Epoch { get; init; }

    /// <summary>The revision at which the holder's key was created.</summary>
    public Revision Revision { get; init; }

    /// <summary>The holder's key. A fenced write requires that this key still exists.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <inheritdoc/>
    public int CompareTo(FencingToken? other) =>
        other is null ? 1
        : Epoch != other.Epoch ? Epoch.CompareTo(other.Epoch)
        : Revision.CompareTo(other.Revision);

    /// <summary>Returns whether both tokens have the same epoch, revision and key.</summary>
    public bool Equals(FencingToken? other) =>
        other is not null
        && Epoch == other.Epoch
        && Revision == other.Revision
        && Key.Span.SequenceEqual(other.Key.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Revision.Number.GetHashCode();

    /// <summary>Returns the epoch, the revision and the key as text, such as <c>0.17 jobs/694d8c</c>.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Epoch}.{Revision} {Encoding.UTF8.GetString(Key.Span)}");

    /// <summary>Returns whether the left token is older than the right one.</summary>
    public static bool operator <(FencingToken left, FencingToken right) =>
        Comparer<FencingToken>.Default.Compare(left, right) < 0;

    /// <summary>Returns whether the left token is newer than the right one.</summary>
    public static bool operator >(FencingToken left, FencingToken right) =>
        Comparer<FencingToken>.Default.Compare(left, right) > 0;

    /// <summary>Returns whether the left token is older than the right one, or as old.</summary>
    public static bool operator <=(FencingToken left, FencingToken right) =>
        Comparer<FencingToken>.Default.Compare(left, right) <= 0;

    /// <summary>Returns whether the left token is newer than the right one, or as new.</summary>
    public static bool operator >=(FencingToken left, FencingToken right) =>
        Comparer<FencingToken>.Default.Compare(left, right) >= 0;
}
