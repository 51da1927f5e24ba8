using System.Diagnostics;
using System.Net.Sockets;

namespace Loom.Bench.Wire;

/// <summary>
/// Waits for members that start: asks each of them again and again, without waiting for the responses before, until one
/// call goes well.
/// </summary>
internal static class FirstResponse
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>A server that holds calls up gets no more of them than this.</summary>
    private const int MostUnanswered = 50;

    /// <exception cref="TimeoutException">No call went well in two minutes.</exception>
    public static async Task WaitAsync(IEnumerable<string> endpoints, string path, byte[] request)
    {
        Asked[] members = [.. endpoints.Select(endpoint => new Asked(endpoint))];
        try
        {
            long start = Stopwatch.GetTimestamp();
            while (!members.Any(member => member.IsAnswered(path, request)))
            {
                if (Stopwatch.GetElapsedTime(start) > Timeout)
                {
                    throw new TimeoutException("no member answers");
                }

                await Task.Delay(Interval);
            }
        }
        finally
        {
            Array.ForEach(members, member => member.Dispose());
        }
    }

    private sealed class Asked(string endpoint) : IDisposable
    {
        private Http2Connection? connection;
        private int unanswered;
        private bool isAnswered;

        public bool IsAnswered(string path, byte[] request)
        {
            try
            {
                connection ??= Connect();
                if (unanswered < MostUnanswered)
                {
                    unanswered++;
                    connection.Start(new Http2Stream(), path, request, isLast: true);
                    connection.Flush();
                }

                while (!isAnswered && connection.HasInput)
                {
                    connection.Receive();
                }
            }
            catch (Exception exception) when (exception is SocketException or IOException)
            {
                // It does not listen yet, or ended the connection.
                Dispose();
            }

            return isAnswered;
        }

        public void Dispose()
        {
            connection?.Dispose();
            connection = null;
            unanswered = 0;
        }

        private Http2Connection Connect() =>
            new(endpoint)
            {
                OnEnd = (_, error) =>
                {
                    unanswered--;
                    isAnswered |= error is null;
                },
            };
    }
}
