namespace Loom.AspNetCore;

/// <summary>
/// The settings of the dashboard that <c>MapLoom</c> serves at <c>/loom</c>. Set them with
/// <c>services.Configure&lt;LoomDashboardOptions&gt;</c>, under the store's name for a keyed store. They are read once,
/// at the start.
/// </summary>
public sealed class LoomDashboardOptions
{
    /// <summary>
    /// Whether the dashboard is served. If it is false, the path <c>/loom</c> is left to the application. The default
    /// is true.
    /// </summary>
    public bool Enabled { get; set; } = true;

    /// <summary>
    /// Further host names, without ports, under which a browser may open the dashboard without TLS. IP addresses,
    /// <c>localhost</c> and the hosts of the advertised client URLs always work. Other names get status 421, which
    /// guards against DNS rebinding.
    /// </summary>
    public IList<string> Hosts { get; } = [];
}
