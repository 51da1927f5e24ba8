namespace Loom.Jobs;

/// <summary>
/// Gives a workflow its version. Raise it whenever you add, drop or rename a step, a wait or a child. After a rollback,
/// the older version continues each job that has taken no path of the newer one, and parks the others. Without this
/// attribute, the version is 1.
/// </summary>
/// <param name="version">At least 1.</param>
/// <seealso cref="WorkflowContext.IsVersionAtLeast"/>
[AttributeUsage(AttributeTargets.Class)]
public sealed class JobVersionAttribute(int version) : Attribute
{
    /// <summary>The version of the workflow.</summary>
    public int Version => version;
}
