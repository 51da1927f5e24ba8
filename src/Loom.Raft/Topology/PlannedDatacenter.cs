using System.Globalization;

namespace Loom.Raft;

/// <summary>A datacenter of a cluster that is being planned, and how many members of each kind stand there.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Voters">Members that vote.</param>
/// <param name="Standbys">Members that serve reads and do not vote.</param>
internal sealed record PlannedDatacenter(string Name, int Voters, int Standbys)
{
    /// <summary>As <c>loom plan</c> reads it: east:2, or east:1+1 with a standby.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Name}:{Voters}{(Standbys > 0 ? $"+{Standbys}" : "")}");
}
