namespace Loom.Analyzers.Code;

/// <summary>What the job does with a function that a workflow hands to it.</summary>
internal enum FunctionRole
{
    /// <summary>The function does not reach the job, as far as the analyzer can see.</summary>
    None,
    Step,
    Undo,

    /// <summary>It builds a transaction, as for <c>CommitWithCompletion</c>.</summary>
    Transaction,
    RaceBranch,
    FanOutBranch,
    CleanUp,
    SignalHandler,
    Condition,
}
