namespace Loom.Bench.Wide;

/// <summary>What the parent process tells a callers' process about the servers. It has only those that run already.</summary>
/// <param name="Directory">Where the callers may write files.</param>
/// <param name="NpgsqlSettings">More of the connection string of Npgsql's provider for EF Core.</param>
internal sealed record Addresses(string Directory = "", string NpgsqlSettings = "")
{
    public int PostgresPort { get; init; }

    /// <summary>The URL of a node, if the process is a client.</summary>
    public string? Loom { get; init; }

    /// <summary>The program <c>loom</c>.</summary>
    public string? LoomProgram { get; init; }

    public string? Etcd { get; init; }

    public string? Redis { get; init; }
}
