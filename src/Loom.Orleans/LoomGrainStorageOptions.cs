using Orleans.Storage;

namespace Loom.Orleans;

/// <summary>Where and how the state of grains is kept.</summary>
public sealed class LoomGrainStorageOptions : IStorageProviderSerializerOptions
{
    /// <summary>The name given to <c>AddKeyedLoom</c>. Default null: the store of <c>AddLoom</c>.</summary>
    public string? StoreName { get; set; }

    /// <summary>Begins each key; not empty. Default <c>orleans/</c>. The service id and the provider's name follow it.</summary>
    public string Prefix { get; set; } = "orleans/";

    /// <summary>Turns a state into bytes. By default it is the silo's serializer for grain storage, which writes JSON.</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;
}
