using System.Globalization;

namespace Loom.Raft;

/// <summary>A datacenter of a cluster that is being planned, and how many members of each kind it has.</summary>
/// <param name="Name">The datacenter's name.</param>
/// <param name="Voters">The number of members that vote.</param>
/// <param name="Standbys">The number of members that serve reads but do not vote.</param>
internal sealed record PlannedDatacenter(string Name, int Voters, int Standbys)
{
    /// <summary>
    /// Returns the datacenter in the syntax of <c>loom plan</c>: "east:2" for two voters, or "east:1+1" for a voter and
    /// a standby.
    /// </summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Name}:{Voters}{(Standbys > 0 ? $"+{Standbys}" : "")}");
}
