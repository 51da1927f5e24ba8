namespace Loom;

/// <summary>The way from a store to its queues.</summary>
public static class LoomJobExtensions
{
    /// <summary>The queue of jobs with this name, which has 1 to 200 characters and no slash. It calls nothing yet.</summary>
    public static LoomJobs Jobs(this ILoomStore store, string queue) => new(store, queue);
}
