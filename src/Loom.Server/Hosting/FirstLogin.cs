using Loom.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// Enables authentication with the password of <c>--root-password</c>. The client port opens only afterwards, so that no
/// other caller can set root's password first.
/// </summary>
internal static class FirstLogin
{
    private const string Root = "root";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Returns when this member's own state has authentication enabled. If it was enabled before, that needs no quorum,
    /// and root keeps its password.
    /// </summary>
    /// <param name="store">The open store.</param>
    /// <param name="password">Root's password.</param>
    /// <param name="report">Gets a line now and then that says what the member waits for.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <exception cref="LoomException">The member has failed.</exception>
    public static async Task EnableAsync(
        ILoomReplica store,
        string password,
        Action<string> report,
        CancellationToken stop
    )
    {
        LogThrottle pace = new(firstSeconds: 5);
        _ = pace.TryTake();
        while (((LoomAuth)store.Auth).LocalRevision == 0)
        {
            try
            {
                await store.ConfirmAsync(stop).AsTask().WaitAsync(AttemptTimeout, stop);
                await TryEnableAsync(store.Auth, password, stop);
            }
            catch (Exception exception)
                when (exception is LoomException or TimeoutException && store.Status.Raft.Failure is null)
            {
                // There is no quorum yet, or another member has taken the same step at the same time.
                if (pace.TryTake())
                {
                    report(NodeHost.WaitingFor(store.Status));
                }

                await Task.Delay(Pause, stop);
            }
        }
    }

    private static async Task TryEnableAsync(ILoomAuth auth, string password, CancellationToken stop)
    {
        if ((await auth.GetStatusAsync(stop)).IsEnabled)
        {
            return;
        }

        if (!(await auth.ListUsersAsync(stop)).Names.Contains(Root))
        {
            await auth.AddUserAsync(Root, password, stop);
        }
        else if (!(await auth.GetUserRolesAsync(Root, stop)).HasNoPassword)
        {
            // Any caller may have added this user while authentication was off.
            await auth.ChangePasswordAsync(Root, password, stop);
        }
        else
        {
            await auth.DeleteUserAsync(Root, stop);
            await auth.AddUserAsync(Root, password, stop);
        }

        await auth.GrantRoleAsync(Root, Root, stop);
        await auth.EnableAsync(stop);
    }
}
