namespace Loom.TestSupport;

/// <summary>
/// The NUnit categories that say which runs have a test. A test without one is in every run. A <c>--filter</c> on the
/// command line replaces the default one (Directory.Build.targets), so it finds the tests of all tiers.
/// </summary>
internal static class Tier
{
    /// <summary>The one check of a promise, if it takes a second or more. <c>.ci/run</c> has it, a plain <c>dotnet test</c> does not.</summary>
    public const string Slow = "Slow";

    /// <summary>
    /// A further variant or a rarer case of a promise, or a test that needs a large download. Only <c>.ci/run full</c> and
    /// the test's area (.ci/areas) have it. It wins over <see cref="Slow"/> on the same test or its class.
    /// </summary>
    public const string Full = "Full";
}
