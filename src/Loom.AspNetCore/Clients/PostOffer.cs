namespace Loom.AspNetCore.Clients;

/// <summary>Tells clients whether they may keep connections for plain POSTs, and lets them recognize this server on those.</summary>
internal sealed class PostOffer
{
    private readonly ulong id = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>Returns whether the server can spare connections that only save CPU. Clients close theirs if it cannot.</summary>
    public Func<bool> HasRoom { get; set; } = static () => false;

    /// <summary>The value for the response to a ping.</summary>
    public ulong Current => HasRoom() ? id : 0;
}
