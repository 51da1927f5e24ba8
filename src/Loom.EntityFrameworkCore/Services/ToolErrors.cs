using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Makes <c>dotnet ef</c> print an error without its stack trace.</summary>
internal static class ToolErrors
{
    /// <summary>The tool does that for only this class. Its package is no dependency, and is loaded only in the tool.</summary>
    private const string Plain =
        "Microsoft.EntityFrameworkCore.Design.OperationException, Microsoft.EntityFrameworkCore.Design";

    /// <summary>Returns the error itself in an application, and its message as the tool's own error in the tool.</summary>
    public static Exception Of(Exception error) =>
        EF.IsDesignTime && Type.GetType(Plain) is { } type
            ? (Exception)Activator.CreateInstance(type, error.Message, error)!
            : error;

    /// <summary>Runs a call of a command such as <c>database update</c>.</summary>
    public static async Task<T> RunAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (LoomDbException error) when (EF.IsDesignTime)
        {
            throw Of(error);
        }
    }
}
