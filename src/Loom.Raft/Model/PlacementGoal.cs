using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>What a commit must survive.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PlacementGoal>))]
public enum PlacementGoal : byte
{
    /// <summary>A majority of the voters.</summary>
    Majority = 1,

    /// <summary>A majority of the voters, in at least two datacenters.</summary>
    TwoDatacenters = 2,
}
