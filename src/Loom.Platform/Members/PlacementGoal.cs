using System.Text.Json.Serialization;

namespace Loom;

/// <summary>Says which voters must have a write on disk before the cluster acknowledges the write.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PlacementGoal>))]
public enum PlacementGoal : byte
{
    /// <summary>Any majority of the voters, even if all of them are in one datacenter.</summary>
    Majority = 1,

    /// <summary>
    /// A majority of the voters that spans at least two datacenters, so that the loss of one datacenter loses no
    /// acknowledged write.
    /// </summary>
    TwoDatacenters = 2,
}
