namespace Loom.Jobs;

/// <summary>Whether and how a caller has ended a job by force. A greater value overrides a smaller one.</summary>
internal enum JobTermination
{
    None = 0,

    /// <summary>
    /// The workflow's <c>catch</c> and <c>finally</c> blocks are skipped, but the undos of its steps run.
    /// </summary>
    WithUndo = 1,

    /// <summary>No further code of the workflow runs, not even its undos.</summary>
    WithoutUndo = 2,
}
