namespace Loom.AspNetCore;

/// <summary>
/// The dashboard that <c>MapLoom</c> serves at <c>/loom</c>. Set these with <c>services.Configure&lt;LoomDashboardOptions&gt;</c>,
/// under the store's name for a keyed store. They are read once, at the start.
/// </summary>
public sealed class LoomDashboardOptions
{
    /// <summary>False: there is no page, and <c>/loom</c> is left to the application. Default: true.</summary>
    public bool Enabled { get; set; } = true;

    /// <summary>
    /// More host names, without ports, under which a browser may open the dashboard without TLS. Default: none.
    /// Addresses, <c>localhost</c> and the hosts of the advertised client URLs always work. Other names get status 421.
    /// </summary>
    public IList<string> Hosts { get; } = [];
}
