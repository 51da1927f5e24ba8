using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using NUnit.Framework;

namespace Loom.TestSupport;

/// <summary>
/// What this run of the tests is asked for. LOOM_ROUNDS says how thorough each test is: 3 in <c>.ci/run full</c> and its areas, else 1.
/// LOOM_REQUIRE_INTEROP=1 says that no program may be absent. <see cref="Tier"/> says which tests run.
/// </summary>
internal static class TestRun
{
    public static readonly int Rounds = int.Parse(
        Environment.GetEnvironmentVariable("LOOM_ROUNDS") ?? "1",
        CultureInfo.InvariantCulture
    );

    /// <summary>Tests try more seeds and cases.</summary>
    public static bool IsThorough => Rounds > 1;

    public static bool RequiresPrograms => Environment.GetEnvironmentVariable("LOOM_REQUIRE_INTEROP") == "1";

    /// <summary>The folder of Loom.sln.</summary>
    public static string Repository { get; } = FindRepository();

    /// <summary>How many random cases a test tries: a quarter of them in a plain run.</summary>
    public static int Samples(int thorough) => IsThorough ? thorough : Math.Max(1, thorough / 4);

    /// <summary>
    /// Something that a test needs is not on this machine: it is skipped with the reason, or fails where nothing may be
    /// absent.
    /// </summary>
    [DoesNotReturn]
    public static void Lack(string reason)
    {
        if (RequiresPrograms)
        {
            Assert.Fail(reason + ", and LOOM_REQUIRE_INTEROP=1 asks for it");
        }

        Assert.Ignore(reason);
        throw new InvalidOperationException(reason);
    }

    private static string FindRepository()
    {
        string? directory = AppContext.BaseDirectory;
        while (directory is not null && !File.Exists(Path.Combine(directory, "Loom.sln")))
        {
            directory = Path.GetDirectoryName(directory);
        }

        return directory ?? throw new InvalidOperationException("the tests do not lie in the repository");
    }
}
