using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests;

/// <summary>
/// T2 and T3 for everything below the facade. The pure folders have an analyzer with the strict list; this reads the
/// assembly itself, so that what the analyzer is not switched on for is held as well, with exceptions by folder.
/// </summary>
public sealed class ArchitectureTests
{
    private const string Facade = "";
    private const string Host = "Host";
    private const string Transport = "Transport";

    /// <summary>Stands beside the replica, which never calls it: the simulator does not run it.</summary>
    private const string Rpc = "Rpc";

    /// <summary>What is banned (a type, or type::member), why, and the folders that may.</summary>
    private static readonly (string Banned, string Why, string[] Allowed)[] Rules =
    [
        ("System.Threading.Tasks.Task::Run", "the pool belongs to the host application (N1)", [Facade, Rpc]),
        ("System.Threading.Tasks.TaskFactory", "the pool belongs to the host application (N1)", []),
        ("System.Threading.ThreadPool", "the pool belongs to the host application (N1)", []),
        ("System.Threading.Tasks.Parallel", "threads belong to the host (T3)", []),
        ("System.Linq.ParallelEnumerable", "order differs (T3)", []),
        (
            "System.Runtime.CompilerServices.AsyncTaskMethodBuilder",
            "nothing below the facade awaits (T2)",
            [Facade, Host, Rpc]
        ),
        (
            "System.Runtime.CompilerServices.AsyncValueTaskMethodBuilder",
            "nothing below the facade awaits (T2)",
            [Facade, Rpc]
        ),
        ("System.Threading.Thread", "threads belong to host and transport (T3)", [Host, Transport, Rpc]),
        (
            "System.Threading.Monitor",
            "below the host there is one thread (T2)",
            [Facade, Host, Transport, Rpc, "Bootstrap", "Snapshots", "Platform"]
        ),
        ("System.Threading.Timer", "time is an input (T1)", []),
        ("System.Threading.PeriodicTimer", "time is an input (T1)", []),
        ("System.Timers.Timer", "time is an input (T1)", []),
        ("System.Diagnostics.Stopwatch", "time is an input (T1)", []),
        ("System.TimeProvider", "time is an input (T1)", []),
        ("System.DateTime::get_Now", "time is an input (T1)", []),
        ("System.DateTime::get_UtcNow", "time is an input (T1)", []),
        ("System.DateTimeOffset::get_Now", "time is an input (T1)", []),
        ("System.DateTimeOffset::get_UtcNow", "time is an input (T1)", []),
        ("System.Environment::get_TickCount", "time is an input (T1)", []),
        ("System.Environment::get_TickCount64", "time is an input (T1)", []),
        ("System.Guid::NewGuid", "randomness is seeded (T3)", []),
        ("System.Guid::CreateVersion7", "randomness is seeded (T3)", []),
        ("System.Random", "randomness is seeded (T3)", []),
        ("System.Security.Cryptography.RandomNumberGenerator", "randomness is seeded (T3)", []),
        ("Loom.Platform.RandomId", "randomness is seeded (T3); the facade draws the seed", [Facade]),
        ("System.HashCode", "differs per process (T3)", []),
        ("System.String::GetHashCode", "differs per process (T3)", []),
        ("System.Collections.Generic.HashSet`1", "unordered (T3)", []),
        ("System.Collections.Hashtable", "unordered (T3)", []),
        ("System.Collections.Concurrent.ConcurrentDictionary`2", "unordered (T3)", []),
        ("System.Collections.Concurrent.ConcurrentBag`1", "unordered (T3)", []),
        ("System.Collections.Immutable.ImmutableDictionary`2", "order differs per process (T3)", []),
        ("System.Collections.Immutable.ImmutableHashSet`1", "order differs per process (T3)", []),
        ("System.Net.Sockets.Socket", "sockets belong to the transport (N1)", [Transport]),
    ];

    private static readonly IReadOnlyList<MemberUse> Uses = MemberReferences.Of(typeof(RaftNode).Assembly);

    [Test]
    [Category(Tier.Slow)]
    public void Below_the_facade_nothing_awaits_reads_a_clock_or_draws_at_random()
    {
        string[] broken =
        [
            .. Rules.SelectMany(rule =>
                Uses.Where(use => Matches(use.Member, rule.Banned) && !rule.Allowed.Contains(use.Folder))
                    .Select(use => $"{use.Type} ({use.Folder}) uses {use.Member}: {rule.Why}")
            ),
        ];
        Assert.That(broken, Is.Empty, string.Join('\n', broken));
    }

    /// <summary>
    /// That the reader of references sees what is there: lambdas, generic types, and a use that each exception is for.
    /// </summary>
    [Test]
    public void Every_exception_is_used_so_the_search_does_find_things()
    {
        string[] unused =
        [
            .. Rules.SelectMany(rule =>
                rule.Allowed.Where(folder => !Uses.Any(use => use.Folder == folder && Matches(use.Member, rule.Banned)))
                    .Select(folder => $"{folder} may use {rule.Banned} and does not")
            ),
        ];
        Assert.That(unused, Is.Empty, string.Join('\n', unused));
    }

    [Test]
    public void Loom_Raft_refers_to_no_assembly_of_ours_but_the_platform()
    {
        IEnumerable<string> ours = typeof(RaftNode)
            .Assembly.GetReferencedAssemblies()
            .Select(a => a.Name!)
            .Where(n => n.StartsWith("Loom", StringComparison.Ordinal));
        Assert.That(ours, Is.EqualTo(new[] { "Loom.Platform" }));
    }

    private static bool Matches(string member, string banned) =>
        member == banned
        || (
            !banned.Contains("::", StringComparison.Ordinal)
            && (
                member.StartsWith(banned + "::", StringComparison.Ordinal)
                || member.StartsWith(banned + "`1::", StringComparison.Ordinal)
            )
        );
}
