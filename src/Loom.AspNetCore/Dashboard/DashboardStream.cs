using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Sends an open dashboard page one update of the cluster's status each second, as server-sent events. The user's token
/// is checked before each update.
/// </summary>
internal sealed class DashboardStream(DashboardFrames frames, DashboardSampler sampler, CancellationToken stopping)
{
    // A browser that takes no frame in this time loses its stream.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly StreamBudget budget = new();

    /// <summary>
    /// Sends status updates to the browser until it disconnects or the user's token is no longer valid. In the second
    /// case the page reconnects, and is then told why.
    /// </summary>
    /// <param name="context">The HTTP request.</param>
    /// <param name="caller">Returns the caller's view of the store. It reads the token again each time, so that the
    /// stream ends with the token.</param>
    public async Task RunAsync(HttpContext context, Func<ILoomReplica> caller)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
            context.RequestAborted,
            stopping
        );
        string? user = await caller().AdmitToStatusAsync(ending.Token);
        string? limited = user is null || await DashboardCall.IsRootAsync(caller(), ending.Token) ? null : user;
        budget.Take(limited);
        try
        {
            context.Response.ContentType = "text/event-stream";
            context.Response.Headers["X-Accel-Buffering"] = "no";
            context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
            for (PageFrame? frame = null; ; )
            {
                ending.CancelAfter(Timeout);
                frame = await sampler.NextAsync(frame).WaitAsync(ending.Token);
                byte[] shown = await ChooseAsync(frame, caller(), ending.Token);
                await context.Response.Body.WriteAsync(shown, ending.Token);
                await context.Response.Body.FlushAsync(ending.Token);
            }
        }
        finally
        {
            budget.Return(limited);
        }
    }

    private async ValueTask<byte[]> ChooseAsync(PageFrame frame, ILoomReplica caller, CancellationToken token)
    {
        try
        {
            return await DashboardCall.IsRootAsync(caller, token) ? frame.ForRoot : frame.ForUsers;
        }
        catch (LoomException unknown) when (unknown.Code == LoomErrorCode.NotInitialized)
        {
            // A member without data knows no users yet. It must not pass on what the other members told it.
            return frames.Bare();
        }
    }
}
