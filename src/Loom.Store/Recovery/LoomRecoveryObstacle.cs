using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>The reason why no new cluster may be started from the surviving data directories.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<LoomRecoveryObstacle>))]
internal enum LoomRecoveryObstacle
{
    /// <summary>There is no obstacle.</summary>
    None,

    /// <summary>Every directory is damaged or out of date.</summary>
    NoDirectory,

    /// <summary>A quorum is left. Its members only have to be started, and nothing is lost.</summary>
    QuorumLeft,

    /// <summary>
    /// Some members that are not accounted for may hold newer writes than the data directory that was chosen for the
    /// recovery (<see cref="LoomRecoveryPlan.Open"/>).
    /// </summary>
    OpenVoters,

    /// <summary>An archive cannot be read to its end, and may hold newer writes (<see cref="LoomRecoveryPlan.OpenArchive"/>).</summary>
    OpenArchive,

    /// <summary>
    /// An archive and the best directory each have acknowledged writes that the other lacks, so the operator must choose
    /// (<see cref="LoomRecoveryPlan.ForkedArchive"/>).
    /// </summary>
    ForkedArchive,
}
