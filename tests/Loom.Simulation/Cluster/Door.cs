using Loom.Raft.Bootstrap;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Whose messages a member reads, as Bootstrap/Admission decides it for connections: those of members that it knows,
/// of a member of a later configuration, and of a newcomer under a member's name. A removed member goes on trying.
/// </summary>
internal static class Door
{
    /// <summary>
    /// E1: a channel comes once both know whose directory has the other's id, and there is none for another directory.
    /// </summary>
    public static bool HasChannel(SimMember a, SimMember b) => !a.IsUp || !b.IsUp || (Greets(a, b) && Greets(b, a));

    private static bool Greets(SimMember receiver, SimMember sender) =>
        !sender.HasLostItsPlace(receiver.Process.Core.Configuration)
        && (
            !receiver.Process.Core.Configurations.Any(at => at.Configuration.Find(sender.Id) is { Incarnation: 0 })
            || !receiver.Known.AwaitsPin(sender.Id, sender.Known.ClaimOf(sender.Id))
        );

    public static bool LetsIn(SimMember receiver, SimMember sender)
    {
        if (!receiver.IsUp || receiver.Process.Core.Configuration.Find(sender.Id) is not null)
        {
            return true;
        }

        KnownMembers known = receiver.Known;
        if (known.Find(sender.Id) is not null || known.IsLeaving(sender.Id) || !sender.IsUp)
        {
            return true;
        }

        long claim = sender.Known.ClaimOf(sender.Id);
        return claim > known.CommittedIndex
            || (claim < 0 && known.Named(sender.Place.Name) is not null && sender.HasIdOfItsOwn);
    }
}
