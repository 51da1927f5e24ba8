using Loom.Raft.Model;

namespace Loom.Raft.Proposals;

/// <summary>
/// Tells whether an entry may change the keys that read leases cover (rule G9). The state machine can test only one
/// write, so this class asks it about each write that shares the entry (rule P7).
/// </summary>
internal static class EntryScope
{
    /// <summary>
    /// Returns a function that turns the text of a read lease's scope (the part of the state that it covers) into a
    /// test of whether an entry may change that part (<see cref="Consensus.RaftCoreOptions.LeaseScopeTest"/>). It uses
    /// the state machine's parser of such texts, and is null if there is no parser.
    /// </summary>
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
