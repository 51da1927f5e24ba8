namespace Loom.AspNetCore.Mapping;

/// <summary>Finds the stores of a host by name. The name is null for the store of <c>AddLoom</c>.</summary>
internal static class Stores
{
    /// <summary>Returns the name of a store's options, which is also the key of its services in this project.</summary>
    public static string KeyOf(string? name) => name ?? "";

    /// <summary>Returns the C# call that adds the store, for error messages.</summary>
    public static string CallOf(string? name) => name is null ? "AddLoom(…)" : $"AddKeyedLoom(\"{name}\", …)";

    /// <summary>Returns the replica with this name. It is not open until the host starts.</summary>
    /// <exception cref="InvalidOperationException">The host has no such store, or the store is a client.</exception>
    public static ILoomReplica Find(IServiceProvider host, string? name) =>
        (name is null ? host.GetService<ILoomReplica>() : host.GetKeyedService<ILoomReplica>(name))
        ?? throw new InvalidOperationException(
            (name is null ? host.GetService<ILoomStore>() : host.GetKeyedService<ILoomStore>(name)) is LoomClient
                ? "This store is a client, and has no replica to serve. For its readiness, call app.MapHealthChecks(\"/readyz\")."
            : name is ['/', ..]
                ? $"\"{name}\" looks like a path, but this argument names a store of AddKeyedLoom. Loom's paths are fixed, so leave it out, as in app.MapLoom()."
            : $"The host has no such store to serve. Call builder.Services.{CallOf(name)} before builder.Build()."
        );
}
