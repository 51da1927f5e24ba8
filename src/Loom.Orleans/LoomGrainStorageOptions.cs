using Orleans.Storage;

namespace Loom.Orleans;

/// <summary>Where and how the state of grains is kept.</summary>
public sealed class LoomGrainStorageOptions : IStorageProviderSerializerOptions
{
    /// <summary>
    /// The name of the store to use, as given to <c>AddKeyedLoom</c>. Default null, for the store of <c>AddLoom</c>.
    /// </summary>
    public string? StoreName { get; set; }

    /// <summary>
    /// The prefix of each key, which the service id and the provider's name follow. It must not be empty. Default
    /// <c>orleans/</c>.
    /// </summary>
    public string Prefix { get; set; } = "orleans/";

    /// <summary>
    /// Turns a state into bytes. By default it is the silo's serializer for grain storage, which writes JSON.
    /// </summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;
}
