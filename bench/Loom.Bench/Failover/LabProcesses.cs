using Loom.Bench.Cluster;

namespace Loom.Bench.Failover;

/// <summary>The processes in the datacenters of the <see cref="Laboratory"/>, which a <see cref="Scenario"/> strikes.</summary>
internal class LabProcesses(string root) : IDisposable
{
    private readonly List<(int Site, ChildProcess Process)> processes = [];

    /// <summary>The folder of their data, which is deleted with them.</summary>
    public string Root { get; } = Directory.CreateDirectory(root).FullName;

    public IEnumerable<ChildProcess> All => processes.Select(one => one.Process);

    public IEnumerable<ChildProcess> In(int site) =>
        processes.Where(one => one.Site == site).Select(one => one.Process);

    public void Add(int site, ChildProcess process) => processes.Add((site, process));

    public virtual void Dispose()
    {
        processes.ForEach(one => one.Process.Dispose());
        Directory.Delete(Root, recursive: true);
    }
}
