namespace Loom.Bench.Wide;

/// <summary>What the command line has chosen. <see cref="WideCommand"/> describes each option.</summary>
internal sealed record WideOptions
{
    /// <summary>The names of the cases, or none for the default choice.</summary>
    public required string[] Only { get; init; }

    public required bool RunsAllCases { get; init; }

    public required Side[] Interfaces { get; init; }

    public required Shape[] Shapes { get; init; }

    /// <summary>The sizes, or none for those of each shape.</summary>
    public required int[] Records { get; init; }

    /// <summary>The numbers of callers, or none for those of each case.</summary>
    public required int[] Callers { get; init; }

    public required int Members { get; init; }

    public required int Rounds { get; init; }

    public required TimeSpan Turn { get; init; }

    public required TimeSpan WarmUp { get; init; }

    public required TimeSpan Patience { get; init; }

    public required bool AtFollower { get; init; }

    public required bool HasReadLeases { get; init; }

    public required string NpgsqlSettings { get; init; }

    public required string? Before { get; init; }

    public required string Root { get; init; }

    public required string Output { get; init; }

    public required string CommandLine { get; init; }
}
