namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Limits how many dashboard pages are open at one member, so that no user takes all places and some are left for root.
/// A page beyond a limit gets status 429.
/// </summary>
internal sealed class StreamBudget
{
    private const int MostStreams = 100;
    private const int MostWithoutRoot = 80;
    private const int MostOfOneUser = 20;

    private readonly Lock gate = new();

    // The user of each open stream. Null stands for root, or for any caller while users are not enabled.
    private readonly List<string?> open = [];

    /// <summary>
    /// Counts one more open dashboard page for this user, and throws if too many are open. For root,
    /// <paramref name="user"/> is null.
    /// </summary>
    /// <exception cref="DashboardRefusal">A limit is reached.</exception>
    public void Take(string? user)
    {
        lock (gate)
        {
            string? full =
                open.Count >= MostStreams ? $"{MostStreams} open pages"
                : user is null ? null
                : open.Count(other => other == user) >= MostOfOneUser ? $"{MostOfOneUser} open pages of your user"
                : open.Count(other => other is not null) >= MostWithoutRoot
                    ? $"{MostWithoutRoot} open pages of users other than root"
                : null;
            if (full is not null)
            {
                throw new DashboardRefusal(
                    StatusCodes.Status429TooManyRequests,
                    $"This member serves {full} already. Close one, or open the page of another member."
                );
            }

            open.Add(user);
        }
    }

    public void Return(string? user)
    {
        lock (gate)
        {
            open.Remove(user);
        }
    }
}
