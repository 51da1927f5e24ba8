using Loom.S3;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary>
/// Runs a command's work on files, and turns its failures into a <see cref="CommandException"/> like all others.
/// </summary>
internal static class LocalFiles
{
    public static Task<T> RunAsync<T>(Func<T> work) => RunAsync(() => Task.Run(work));

    public static async Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (LoomException exception)
        {
            // The store's messages hold the fix already.
            throw new CommandException(ExitCode.Failure, exception.Text, null, LoomError.NameOf(exception.Code));
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            throw CommandException.Failure(exception.Message, "check the path");
        }
        catch (S3Exception exception)
        {
            throw CommandException.Failure(exception.Message);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw CommandException.Failure(
                exception.Message,
                "check that this user may read and write there, and that there is space"
            );
        }
    }
}
