namespace Loom.Jobs;

/// <summary>
/// Gives a workflow its version. Raise it whenever you add, drop or rename a step, a wait or a child. A job that a
/// newer version has run is then never continued by an older one. Without this attribute, the version is 1.
/// </summary>
/// <param name="version">At least 1.</param>
/// <seealso cref="WorkflowContext.IsVersionAtLeast"/>
[AttributeUsage(AttributeTargets.Class)]
public sealed class JobVersionAttribute(int version) : Attribute
{
    /// <summary>The version of the workflow.</summary>
    public int Version => version;
}
