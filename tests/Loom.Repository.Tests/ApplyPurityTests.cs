using Loom.TestSupport;

namespace Loom.Repository.Tests;

/// <summary>
/// Each replica must get the same result from an entry, so nothing that apply runs may read a clock, draw at random, or
/// depend on the settings of its machine (T3, T4). The build checks the pure folders of Loom.Store with
/// BannedSymbols.txt. A project can have only one such list, so this test reads the compiled code of the other folders.
/// </summary>
public sealed class ApplyPurityTests
{
    private static readonly string[] CoreFolders = ["Model", "Commands"];

    private static readonly string[] StoreFolders = ["Apply", "Commands", "Mvcc", "Rules", "State"];

    /// <summary>Hashes and unordered sets are not among these, because the evaluator uses them only to look values up.</summary>
    private static readonly string[] HiddenInputs =
    [
        "System.DateTime::get_Now",
        "System.DateTime::get_UtcNow",
        "System.DateTime::get_Today",
        "System.DateTime::ToLocalTime",
        "System.DateTime::ToUniversalTime",
        "System.DateTimeOffset::get_Now",
        "System.DateTimeOffset::get_UtcNow",
        "System.DateTimeOffset::get_LocalDateTime",
        "System.DateTimeOffset::ToLocalTime",
        "System.Diagnostics.Stopwatch",
        "System.Environment::get_TickCount",
        "System.Environment::GetEnvironmentVariable",
        "System.Globalization.CultureInfo::get_Current",
        "System.Guid::CreateVersion7",
        "System.Guid::NewGuid",
        "System.IO.File",
        "System.Random",
        "System.Security.Cryptography.RandomNumberGenerator",
        "System.TimeProvider",
        "System.TimeZoneInfo",
        "Loom.Platform.MonotonicClock",
        "Loom.Platform.RandomId",
    ];

    [Test]
    public void The_folders_of_the_core_that_apply_runs_have_no_hidden_input()
    {
        // This turns a caller's local time into a key, in the caller's process.
        string[] harmless = ["Model/KeyPart uses System.DateTime::ToUniversalTime"];

        Assert.That(HiddenInputsOf(typeof(ILoomStore), CoreFolders), Is.EquivalentTo(harmless));
    }

    [Test]
    public void The_folders_of_the_store_that_apply_runs_have_no_hidden_input()
    {
        // Apply fills these two tables, but they are no part of the replicated state (T8, X5).
        string[] harmless =
        [
            "Apply/LeaseHeartbeats uses System.TimeProvider::GetElapsedTime",
            "Apply/TurnQueue uses System.Environment::get_TickCount64",
        ];

        Assert.That(HiddenInputsOf(typeof(LoomStore), StoreFolders), Is.EquivalentTo(harmless));
    }

    /// <summary>Without this, a rule could call a folder that the first test does not read.</summary>
    [Test]
    public void Apply_runs_no_other_folder_of_the_core()
    {
        HashSet<string> others =
        [
            .. MemberReferences
                .Of(typeof(ILoomStore).Assembly)
                .Where(use => !CoreFolders.Contains(use.Folder))
                .Select(use => use.Type),
        ];

        IEnumerable<MemberUse> calls = MemberReferences
            .Of(typeof(LoomStore).Assembly)
            .Where(use => StoreFolders.Contains(use.Folder) && use.Member.StartsWith("Loom.", StringComparison.Ordinal))
            .Where(use => others.Contains(use.Member.Split("::")[0].Split('.')[^1]));

        // That is the clock of LeaseHeartbeats.
        Assert.That(
            calls.Select(use => $"{use.Type} uses {use.Member}"),
            Is.EquivalentTo(["LoomStateMachine uses Loom.Core.Runtime.BootTime::get_Instance"])
        );
    }

    private static IEnumerable<string> HiddenInputsOf(Type ofAssembly, string[] folders) =>
        MemberReferences
            .Of(ofAssembly.Assembly)
            .Where(use => folders.Contains(use.Folder))
            .Where(use => HiddenInputs.Any(input => use.Member.StartsWith(input, StringComparison.Ordinal)))
            .Select(use => $"{use.Folder}/{use.Type} uses {use.Member}");
}
