using Loom.Core.Subscriptions;

namespace Loom.AspNetCore.Doctor;

/// <summary>Finds subscriptions that are behind, or that no process runs, on the asked member's replica.</summary>
internal static class SubscriptionRules
{
    public static IEnumerable<Finding> Of(SubscriptionReport one)
    {
        if (one.LagSeconds < SubscriptionReport.LagsTooLong)
        {
            yield break;
        }

        string lag = Words.Time(1000 * one.LagSeconds);
        string history = one.HoldsHistory ? "" : " Its history is no longer held, so it may need a new copy.";

        // A subscription with an error counts as running, because no process is elected between two retries.
        if (one.IsRunning || one.Error is not null)
        {
            string why =
                one.Error is not null ? $" Its last error: {Words.Sentence(one.Error)}"
                : one.IsCopying ? " It is copying the map."
                : "";
            yield return Checks.SubscriptionBehind.Warning(
                $"The subscription {one.Name} is {lag} behind.{why}{history}"
            );
        }
        else
        {
            yield return Checks.SubscriptionStopped.Warning(
                $"No process runs the subscription {one.Name}. It was last known to be up to date {lag} ago.{history}"
            );
        }
    }
}
