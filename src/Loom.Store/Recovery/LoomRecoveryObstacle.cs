using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>What stands against a new cluster that begins from surviving data directories.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<LoomRecoveryObstacle>))]
internal enum LoomRecoveryObstacle
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>No directory is in order.</summary>
    NoDirectory,

    /// <summary>A quorum is left. Its members only have to be started, and nothing is lost.</summary>
    QuorumLeft,

    /// <summary>Some members may hold more than the best directory (<see cref="LoomRecoveryPlan.Open"/>).</summary>
    OpenVoters,
}
