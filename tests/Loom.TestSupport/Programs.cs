namespace Loom.TestSupport;

/// <summary>
/// The programs that <c>.ci/programs</c> has unpacked: etcd 3.5 with etcdctl and etcdutl, and those of conda-forge.
/// Of the latter, only DuckDB is there outside of <see cref="Tier.Full"/>. <see cref="Interop"/> finds the programs of
/// the path.
/// </summary>
internal static class Programs
{
    private static readonly string Folder = Environment.GetEnvironmentVariable("LOOM_PROGRAMS") is { Length: > 0 } given
        ? given
        : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache", "loom-programs");

    /// <summary>Returns the absolute path, which <see cref="Interop.Run"/> takes too.</summary>
    public static string Require(string program)
    {
        string? path = Find(program);
        if (path is null)
        {
            TestRun.Lack($"{program} is not in {Folder} (.ci/programs full)");
        }

        return path;
    }

    /// <summary>The absolute path in the newest package that has the program; null: none has it.</summary>
    public static string? Find(string program) =>
        (Directory.Exists(Folder) ? Directory.GetDirectories(Folder) : [])
            .Where(package => File.Exists(Path.Combine(package, "complete")))
            .OrderDescending(StringComparer.Ordinal)
            .Select(package => Path.Combine(package, "bin", program))
            .FirstOrDefault(File.Exists);

    /// <summary>The path of etcd or etcdctl in this release.</summary>
    public static string Require(string program, EtcdRelease release) =>
        release == EtcdRelease.V34 ? Interop.Require(program) : Require(program);
}
