namespace Loom.Bench.Cluster;

/// <summary>The programs that <c>.ci/programs full</c> has unpacked: etcd 3.5 and Kubernetes.</summary>
internal static class UnpackedProgram
{
    public static string Find(string name)
    {
        string folder = Environment.GetEnvironmentVariable("LOOM_PROGRAMS") is { Length: > 0 } given
            ? given
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache", "loom-programs");
        return (Directory.Exists(folder) ? Directory.GetDirectories(folder) : [])
            .Select(package => Path.Combine(package, "bin", name))
            .Where(File.Exists)
            .Max(StringComparer.Ordinal)
            ?? throw new InvalidOperationException($"{name} is not in {folder}: run .ci/programs full");
    }
}
