namespace Loom.AspNetCore.Dashboard;

/// <summary>Ends a request that the dashboard refuses, with an HTTP status. The message is shown to the user.</summary>
internal sealed class DashboardRefusal(int status, string message) : Exception(message)
{
    public int Status => status;

    public static DashboardRefusal Wrong(string why) =>
        new(StatusCodes.Status400BadRequest, $"{why} Nothing was changed.");

    /// <summary>Returns the refusal for a member whose memory budget is used up, with status 429.</summary>
    /// <param name="what">The word for what fills the memory: "requests" or "responses".</param>
    public static DashboardRefusal Busy(string what) =>
        new(
            StatusCodes.Status429TooManyRequests,
            $"Large {what} take all the memory that this member has for them. Nothing was changed. Try again."
        );
}
