namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>The statements of which a generated workflow consists.</summary>
internal enum Statement
{
    Step,

    /// <summary>A step that fails for good, until an operator has mended its cause.</summary>
    Refused,
    Delay,

    /// <summary>A wait, with a timeout, until a handler has got this part's signal.</summary>
    Condition,
    Sequence,
    WhenAll,
    FanOut,
    Race,
    Child,

    /// <summary>Catches the failure of its one part.</summary>
    Catch,

    /// <summary>Runs its first part, and its second one as a clean-up.</summary>
    Finally,
}

/// <summary>One statement of a generated workflow, with those that it contains.</summary>
internal sealed record Part(Statement Statement, string Name, Part[] Parts)
{
    /// <summary>The length of a delay, or the timeout of a condition.</summary>
    public int Hours { get; init; }

    /// <summary>The hour at which the signal for a condition is sent.</summary>
    public int SignalAt { get; init; }

    public bool HasUndo { get; init; }

    /// <summary>Whether this step of a clean-up fails for good once, so that an operator must retry it.</summary>
    public bool BreaksOnce { get; init; }

    /// <summary>Whether this step's undo fails for good once.</summary>
    public bool UndoBreaksOnce { get; init; }

    public IEnumerable<Part> All => Parts.SelectMany(part => part.All).Prepend(this);

    public override string ToString() =>
        Statement switch
        {
            Statement.Step => Name + (HasUndo ? "*" : ""),
            Statement.Delay => $"{Hours}h",
            Statement.Condition => $"{Name}@{SignalAt}/{Hours}h",
            _ => $"{Name}({string.Join<Part>(' ', Parts)})",
        };
}
