using Loom.AspNetCore.Admin;

namespace Loom.AspNetCore.Doctor;

/// <summary>All that the doctor has learned. The rules read nothing else: no clock, no file, no network.</summary>
/// <param name="Endpoints">Each address that was asked, in the order given.</param>
/// <param name="Cluster">Null: no endpoint could gather facts.</param>
internal sealed record Observations(IReadOnlyList<EndpointReport> Endpoints, ClusterReport? Cluster);

/// <summary>What an address of <c>--endpoints</c> did.</summary>
/// <param name="Address">As it was given.</param>
/// <param name="State">How far the doctor came.</param>
/// <param name="ClusterId">In hexadecimal; null: it named none.</param>
/// <param name="Problem">What it or the connection said; null: nothing.</param>
internal sealed record EndpointReport(
    string Address,
    EndpointState State,
    string? ClusterId = null,
    string? Problem = null
)
{
    /// <summary>It is an observer with data, and has had no source for three election timeouts.</summary>
    public bool IsStranded { get; init; }
}

internal enum EndpointState
{
    Responds,
    Down,

    /// <summary>It responds, and cannot gather facts until it has data.</summary>
    HasNoData,

    /// <summary>It responds, and the login failed for lack of a quorum.</summary>
    CannotLogIn,
}
