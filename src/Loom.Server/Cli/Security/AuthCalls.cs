using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary>The calls that the commands for users and roles share.</summary>
internal static class AuthCalls
{
    /// <summary>The name of the user who manages the others, and of the role that may do everything.</summary>
    public const string Root = "root";

    /// <summary>Makes one change to users or roles, prints that it is done, and returns the exit code.</summary>
    public static async Task<int> ChangeAuthAsync(
        this CommandSession session,
        AccessChangeOutput change,
        Func<ILoomAuth, CancellationToken, Task<Revision>> call
    )
    {
        await session.Client.WriteAsync(store => call(store.Auth, session.CancellationToken));
        session.Data.LineOrJson("OK", change);
        return ExitCode.Ok;
    }

    public static async Task<int> ListNamesAsync(
        this CommandSession session,
        string listName,
        Func<ILoomAuth, CancellationToken, Task<AuthNames>> call
    )
    {
        AuthNames all = await session.Client.ReadAsync(store => call(store.Auth, session.CancellationToken));
        session.Data.Records(all.Names, name => new NameOutput(name), listName, ["NAME"], name => [name]);
        return ExitCode.Ok;
    }
}
