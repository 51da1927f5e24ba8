using Loom.Raft.Model;

namespace Loom.Raft.Proposals;

/// <summary>Applies the state machine's test of one write to a whole entry, which several writes may share (P7, G9).</summary>
internal static class EntryScope
{
    /// <summary>Returns the value for <see cref="Consensus.RaftCoreOptions.LeaseScopeTest"/>.</summary>
    public static Func<string, Predicate<Entry>>? TestOf(Func<string, ILeaseScope>? parse)
    {
        if (parse is null)
        {
            return null;
        }

        return text =>
        {
            ILeaseScope scope = parse(text);
            return entry => MayChange(entry, scope);
        };
    }

    private static bool MayChange(in Entry command, ILeaseScope scope)
    {
        foreach (ReadOnlyMemory<byte> write in new EntryParts(command.Body))
        {
            if (scope.MayBeChangedBy(write))
            {
                return true;
            }
        }

        return false;
    }
}
