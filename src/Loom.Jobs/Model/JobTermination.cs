namespace Loom.Jobs;

/// <summary>How a job was ended by force.</summary>
internal enum JobTermination
{
    None = 0,

    /// <summary>Its <c>catch</c> and <c>finally</c> blocks are skipped, but the undos of its steps run.</summary>
    WithUndo = 1,

    WithoutUndo = 2,
}
