namespace Loom.Bench.Cluster;

/// <summary>Finds the programs of the stores that Loom is compared with.</summary>
internal static class PeerPrograms
{
    /// <summary>Returns the path of a program, or throws an exception that says how to install it.</summary>
    /// <param name="program">An absolute path, or a name on the PATH.</param>
    /// <param name="packages">Debian's packages that have it.</param>
    public static string Require(string program, string packages) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Select(folder => Path.Combine(folder, program))
            .FirstOrDefault(File.Exists)
        ?? throw new FileNotFoundException(
            $"{program} is missing. Run 'apt-get install {packages}', or leave this peer out (see --help)."
        );
}
