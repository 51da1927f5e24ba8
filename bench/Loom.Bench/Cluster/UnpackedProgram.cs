namespace Loom.Bench.Cluster;

/// <summary>The programs that <c>.ci/programs full</c> has unpacked: etcd 3.5 and Kubernetes.</summary>
internal static class UnpackedProgram
{
    private static string Folder =>
        Environment.GetEnvironmentVariable("LOOM_PROGRAMS") is { Length: > 0 } given
            ? given
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache", "loom-programs");

    public static string Find(string name) =>
        TryFind(name) ?? throw new InvalidOperationException($"{name} is not in {Folder}: run .ci/programs full");

    public static string? TryFind(string name) =>
        (Directory.Exists(Folder) ? Directory.GetDirectories(Folder) : [])
            .Select(package => Path.Combine(package, "bin", name))
            .Where(File.Exists)
            .Max(StringComparer.Ordinal);
}
