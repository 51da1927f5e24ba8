namespace Loom.Orleans;

/// <summary>Where silos and clients find the membership table. They all need the same prefix.</summary>
public sealed class LoomClusteringOptions
{
    /// <summary>The name given to <c>AddKeyedLoom</c>. Default null: the store of <c>AddLoom</c>.</summary>
    public string? StoreName { get; set; }

    /// <summary>Begins each key; not empty. Default <c>orleans/</c>. The service id and the cluster id follow it.</summary>
    public string Prefix { get; set; } = "orleans/";

    /// <summary>
    /// How long a silo or client that starts waits for a quorum of Loom's members. Its start fails after that. Default five
    /// minutes; more than zero, and at most a day.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromMinutes(5);
}
