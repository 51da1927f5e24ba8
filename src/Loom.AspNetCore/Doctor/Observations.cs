using Loom.AspNetCore.Admin;

namespace Loom.AspNetCore.Doctor;

/// <summary>All that the doctor has learned. The rules read nothing else: no clock, no file and no network.</summary>
/// <param name="Endpoints">The result of each address that was asked, in the order given.</param>
/// <param name="Cluster">The facts of all members, or null if no endpoint could gather them.</param>
internal sealed record Observations(IReadOnlyList<EndpointReport> Endpoints, ClusterReport? Cluster);

/// <summary>The result of asking one address of <c>--endpoints</c>.</summary>
/// <param name="Address">The address as the user gave it.</param>
/// <param name="State">How far the doctor got with it.</param>
/// <param name="ClusterId">The id of its cluster in hexadecimal, or null if it named none.</param>
/// <param name="Problem">The error of the server or of the connection, or null if there was none.</param>
internal sealed record EndpointReport(
    string Address,
    EndpointState State,
    string? ClusterId = null,
    string? Problem = null
)
{
    /// <summary>
    /// True if the endpoint is an observer that has data, and that no member has fed for three election timeouts.
    /// </summary>
    public bool IsStranded { get; init; }

    /// <summary>The id of the cluster of which the endpoint's cluster is a restored copy, or null if it is no copy.</summary>
    public string? CopyOf { get; init; }
}

/// <summary>How far the doctor got when it asked an endpoint.</summary>
internal enum EndpointState
{
    Responds,
    Down,

    /// <summary>
    /// The endpoint responds, but its replica has no data yet, so it cannot gather the members' reports for the doctor.
    /// </summary>
    HasNoData,

    /// <summary>The endpoint responds, but the login failed for lack of a quorum.</summary>
    CannotLogIn,
}
