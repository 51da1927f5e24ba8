using System.Text;
using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Model;

namespace Loom.Store.Reads;

/// <summary>
/// The key prefixes that read leases cover. Only writes to these keys wait for the holders of leases, and only reads of
/// these keys are served by a lease (rule G9).
/// </summary>
/// <remarks>
/// A prefix has all keys of a map or none of them, because <see cref="ReadLeaseText"/> refuses any other. So the index
/// entries that apply derives from a record lie in the same prefix as that record, and it is enough to look at the keys
/// that a command names.
/// </remarks>
/// <param name="text">The prefixes, separated by commas. An empty text stands for the whole state.</param>
internal sealed class LeasedKeys(string text) : ILeaseScope
{
    private readonly KeyRange[] prefixes = Array.ConvertAll(ClusterSettings.Names(text), static prefix =>
        KeyRange.Prefix(Encoding.UTF8.GetBytes(prefix))
    );

    public string Text => text;

    public bool IsWholeState => text.Length == 0;

    /// <summary>Returns whether the whole range lies inside one of the prefixes.</summary>
    public bool Contain(KeyRange range)
    {
        foreach (KeyRange prefix in prefixes)
        {
            if (prefix.Covers(range))
            {
                return true;
            }
        }

        return false;
    }

    /// <inheritdoc/>
    public bool MayBeChangedBy(ReadOnlyMemory<byte> write)
    {
        foreach (KeyRange written in WrittenKeys.Of(write))
        {
            foreach (KeyRange prefix in prefixes)
            {
                if (written.Overlaps(prefix))
                {
                    return true;
                }
            }
        }

        return IsWholeState;
    }
}
