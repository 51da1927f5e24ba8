using Loom.Raft;

namespace Loom.Store.Rules;

/// <summary>What a rule has decided about an entry, apart from the changes that it has staged.</summary>
/// <param name="Outcome">The result that every replica computes alike. Its Code is 0 or a <see cref="LoomErrorCode"/>.
/// Branch is 1 if the conditions of a transaction held. Extra depends on the command, such as the number of deleted
/// keys or the sum of a put that adds.</param>
/// <param name="Result">The full response for a caller on this replica, or null if none was wanted.</param>
internal readonly record struct Decision(Outcome Outcome, object? Result)
{
    public static Decision Refuse(LoomErrorCode code, long revision) =>
        new(new Outcome((int)code, 0, revision, 0), null);
}
