namespace Loom.TestSupport;

/// <summary>
/// The NUnit categories that say which runs have a test. A test without one is in every run. A <c>--filter</c> on the
/// command line replaces the default one (Directory.Build.targets), so it finds the tests of all tiers.
/// </summary>
internal static class Tier
{
    /// <summary>A test of behaviour that takes a second or more. <c>.ci/run</c> has it, a plain <c>dotnet test</c> does not.</summary>
    public const string Slow = "Slow";

    /// <summary>A further seed, a package, or a check of etcd itself. Only <c>.ci/run full</c> has it.</summary>
    public const string Full = "Full";
}
