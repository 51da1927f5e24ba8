namespace Loom.AspNetCore.Dashboard;

/// <summary>The open pages of one member. No user takes them all, and some are left for root. One more gets status 429.</summary>
internal sealed class StreamBudget
{
    private const int MostStreams = 100;
    private const int MostWithoutRoot = 80;
    private const int MostOfOneUser = 20;

    private readonly Lock gate = new();

    // The user of each stream; null: root, or any caller while there are no users.
    private readonly List<string?> open = [];

    /// <exception cref="DashboardRefusal">A bound is reached.</exception>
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
