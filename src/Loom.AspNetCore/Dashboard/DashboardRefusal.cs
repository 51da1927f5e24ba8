namespace Loom.AspNetCore.Dashboard;

/// <summary>The dashboard's own response to a request that it does not serve. The message is shown to the user.</summary>
internal sealed class DashboardRefusal(int status, string message) : Exception(message)
{
    public int Status => status;

    public static DashboardRefusal Wrong(string why) =>
        new(StatusCodes.Status400BadRequest, $"{why} Nothing was changed.");

    /// <param name="what">What fills the member's memory: requests or responses.</param>
    public static DashboardRefusal Busy(string what) =>
        new(
            StatusCodes.Status429TooManyRequests,
            $"Large {what} take all the memory that this member has for them. Nothing was changed. Try again."
        );
}
