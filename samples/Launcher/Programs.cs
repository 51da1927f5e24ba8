namespace LoomSamples;

/// <summary>Finds the outside programs that samples need.</summary>
public static class Programs
{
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
}
