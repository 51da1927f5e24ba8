using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation;

/// <summary>
/// A line of mutations.txt: the seed at which a mutation is caught and by which checker, or the test that holds a rule
/// which no seed can show.
/// </summary>
internal sealed record MutationLine(string Name, ulong? Seed, string By);

/// <summary>
/// The mutations, each a switch that breaks exactly one rule of docs/contribute/protocol.md, and the
/// committed table of how each is caught.
/// A mutation that survives is a hole in a checker.
/// </summary>
internal static partial class MutationTable
{
    public const int SearchedSeeds = 200;

    public static string Root { get; } = FindRoot();

    private static string TablePath => Path.Combine(Root, "tests", "Loom.Simulation", "mutations.txt");

    /// <summary>Returns the sorted names of all mutations: those in the edits, and those of the simulated hosts.</summary>
    public static IReadOnlyList<string> InSources()
    {
        string project = Path.Combine(Root, "tests", "Loom.Simulation");
        string[] files =
        [
            .. Directory.EnumerateFiles(Path.Combine(project, "Mutations"), "*.edits"),
            .. Directory.EnumerateFiles(Path.Combine(project, "Cluster"), "*.cs"),
            .. Directory.EnumerateFiles(Path.Combine(project, "Observers"), "*.cs"),
        ];
        IEnumerable<string> names = files
            .SelectMany(file => Use().Matches(File.ReadAllText(file)))
            .Select(match => match.Groups[1].Value);
        return [.. names.Distinct().Order(StringComparer.Ordinal)];
    }

    public static IReadOnlyList<MutationLine> Read()
    {
        List<MutationLine> lines = [];
        foreach (string line in File.ReadAllLines(TablePath))
        {
            string[] parts = line.Split('|', StringSplitOptions.TrimEntries);
            if (parts.Length == 3 && !line.StartsWith('#'))
            {
                lines.Add(
                    new(
                        parts[0],
                        parts[1] == "-" ? null : ulong.Parse(parts[1], CultureInfo.InvariantCulture),
                        parts[2]
                    )
                );
            }
        }

        return lines;
    }

    /// <summary>Runs one seed with a mutation on.</summary>
    public static SeedReport Run(string mutation, ulong seed)
    {
        Mutations.Active = mutation;
        try
        {
            return Simulation.Run(seed);
        }
        finally
        {
            Mutations.Active = null;
        }
    }

    /// <summary>
    /// Searches the first catching seed of each mutation (all of them, or those whose name contains one of some texts) and prints
    /// the table.
    /// </summary>
    public static int Search(string? only, int threads, ulong seeds, ulong from, ulong step)
    {
        string[] names =
        [
            .. InSources()
                .Where(n =>
                    only is null || only.Split(',').Any(text => n.Contains(text, StringComparison.OrdinalIgnoreCase))
                ),
        ];
        Dictionary<string, MutationLine> known = Read().Where(l => l.Seed is null).ToDictionary(l => l.Name);
        MutationLine?[] found = new MutationLine?[names.Length];
        Parallel.ForEach(
            Partitioner.Create(Enumerable.Range(0, names.Length), EnumerablePartitionerOptions.NoBuffering),
            new ParallelOptions { MaxDegreeOfParallelism = threads },
            i =>
            {
                if (known.TryGetValue(names[i], out MutationLine? elsewhere))
                {
                    found[i] = elsewhere;
                    return;
                }

                ulong first = FirstSeedFor(names[i]);
                ulong shift = from < first ? first - 1 : 0;
                for (ulong seed = from + shift; seed <= seeds + shift && found[i] is null; seed += step)
                {
                    SeedReport report = Run(names[i], seed);
                    if (report.Failure is { } failure)
                    {
                        found[i] = new(names[i], seed, failure.Checker);
                    }
                }

                Console.Error.WriteLine(
                    found[i] is { } line
                        ? $"{line.Name} | {line.Seed} | {line.By}"
                        : $"{names[i]} SURVIVES {seeds} seeds"
                );
            }
        );

        Console.WriteLine(
            "# mutation | first seed that catches it | checker, or (-) the test that holds the rule where no seed can show it"
        );
        for (int i = 0; i < names.Length; i++)
        {
            Console.WriteLine(
                found[i] is { } line
                    ? $"{line.Name} | {(line.Seed is { } seed ? seed.ToString(CultureInfo.InvariantCulture) : "-")} | {line.By}"
                    : $"# {names[i]} SURVIVES {seeds} seeds"
            );
        }

        return found.Any(f => f is null) ? 1 : 0;
    }

    private static ulong FirstSeedFor(string mutation) =>
        mutation.StartsWith('O') ? Swarm.FirstWithObservers
        : mutation.StartsWith("S9-", StringComparison.Ordinal) || mutation.StartsWith("L11-", StringComparison.Ordinal)
            ? Swarm.FirstWithDamagedRecords
        : mutation.StartsWith("P7-", StringComparison.Ordinal) ? Swarm.FirstWithSharedEntries
        : mutation.StartsWith("X5-", StringComparison.Ordinal) ? Swarm.FirstWithTurns
        : mutation is "E2-false-alarms-forgotten" ? Swarm.FirstWithWrongDetectors
        : mutation is "E3-elections-never-stretch" or "L8-heartbeat-response-waits" ? Swarm.FirstWithSlowDisks
        : mutation.Contains("narrow", StringComparison.Ordinal) ? Swarm.FirstWithNarrowLinks
        : mutation.StartsWith("G9-", StringComparison.Ordinal) ? Swarm.FirstWithLeasedPrefixes
        : mutation.StartsWith('G') ? Swarm.FirstWithReadLeases
        : mutation.StartsWith("E13-", StringComparison.Ordinal) ? Swarm.FirstWithGoalChanges
        : mutation.StartsWith("E9-", StringComparison.Ordinal)
        || mutation is "R1-by-commit-index" or "R1-any-sender-confirms"
            ? Swarm.FirstWithCounters
        : 1;

    private static string FindRoot([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", ".."));

    [GeneratedRegex("Mutations\\.On\\(\"([^\"]+)\"\\)")]
    private static partial Regex Use();
}
