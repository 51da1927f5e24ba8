namespace Loom.Jobs.Tests;

internal static class JobInfoShorthands
{
    extension(JobInfo job)
    {
        public bool IsParked => job.State == JobState.Parked;
    }
}
