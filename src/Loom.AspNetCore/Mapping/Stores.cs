namespace Loom.AspNetCore.Mapping;

/// <summary>The stores of a host. The name is null for the store of <c>AddLoom</c>.</summary>
internal static class Stores
{
    /// <summary>The name of the store's options, and the key of its services here.</summary>
    public static string KeyOf(string? name) => name ?? "";

    /// <summary>The call that adds the store, for messages.</summary>
    public static string CallOf(string? name) => name is null ? "AddLoom(…)" : $"AddKeyedLoom(\"{name}\", …)";

    /// <summary>The store opens when the host starts.</summary>
    /// <exception cref="InvalidOperationException">There is none of that name.</exception>
    public static ILoomReplica Find(IServiceProvider host, string? name) =>
        (name is null ? host.GetService<ILoomReplica>() : host.GetKeyedService<ILoomReplica>(name))
        ?? throw new InvalidOperationException(
            (name is null ? host.GetService<ILoomStore>() : host.GetKeyedService<ILoomStore>(name)) is LoomClient
                ? "This store is a client, and has no replica to serve. For its readiness, call app.MapHealthChecks(\"/readyz\")."
                : $"The host has no such store to serve. Call builder.Services.{CallOf(name)} before builder.Build()."
        );
}
