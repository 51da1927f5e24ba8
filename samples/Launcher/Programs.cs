namespace LoomSamples;

/// <summary>Finds the outside programs that samples need.</summary>
public static class Programs
{
    private const string DebianPostgres = "/usr/lib/postgresql";

    /// <summary>The path of HAProxy. Debian puts it in /usr/sbin, which is not on the PATH of most users.</summary>
    public static string Haproxy() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Append("/usr/sbin")
            .Select(folder => Path.Combine(folder, "haproxy"))
            .FirstOrDefault(File.Exists)
        ?? throw new SampleFailedException(
            "This sample needs HAProxy, and found none. Install it: apt-get install haproxy, or brew install haproxy."
        );

    /// <summary>The folder with PostgreSQL's server programs. Debian has one for each version, and none is on the PATH.</summary>
    public static string Postgres() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Concat(Directory.Exists(DebianPostgres) ? Directory.GetDirectories(DebianPostgres).Select(version => version + "/bin") : [])
            .FirstOrDefault(folder => File.Exists(Path.Combine(folder, "initdb")))
        ?? throw new SampleFailedException(
            "This sample needs PostgreSQL, and found none. Install it: apt-get install postgresql, or brew install postgresql."
        );
}
