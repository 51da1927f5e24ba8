namespace Loom.Orleans;

/// <summary>Where silos and clients find the membership table. They all need the same prefix.</summary>
public sealed class LoomClusteringOptions
{
    /// <summary>
    /// The name of the store to use, as given to <c>AddKeyedLoom</c>. Default null, for the store of <c>AddLoom</c>.
    /// </summary>
    public string? StoreName { get; set; }

    /// <summary>
    /// The prefix of each key, which the service id and the cluster id follow. It must not be empty. Default
    /// <c>orleans/</c>.
    /// </summary>
    public string Prefix { get; set; } = "orleans/";

    /// <summary>
    /// How long a silo or client that starts waits for a quorum of Loom's members. Its start fails after that. It must
    /// be more than zero, and at most a day. Default five minutes.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromMinutes(5);
}
