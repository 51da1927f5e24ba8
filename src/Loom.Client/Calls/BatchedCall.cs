using Google.Protobuf;
using Loom.Client.Protos;

namespace Loom.Client.Calls;

/// <summary>
/// One attempt of a call inside a <see cref="CallBatch"/>. Its caller disposes of it when it stops waiting.
/// </summary>
internal sealed class BatchedCall(CallBatch batch, BatchItem item) : IThreadPoolWorkItem, IDisposable
{
    private readonly TaskCompletionSource<IMessage?> completion = new();
    private IMessage? response;
    private Exception? error;

    public BatchItem Item => item;

    /// <summary>
    /// Completes with the response, or with null if the caller must send its request alone. In that case the batch has
    /// applied nothing of the request. The task fails as a call that was sent alone would fail.
    /// </summary>
    public Task<IMessage?> Response => completion.Task;

    /// <summary>
    /// Whether the call has its result, or its caller has stopped waiting. The lock of its <see cref="CallBatch"/>
    /// guards it.
    /// </summary>
    public bool HasEnded { get; set; }

    /// <summary>
    /// Hands a call its result or its failure. The caller resumes in a thread pool work item of its own, so that its
    /// code cannot hold up the other callers of the batch. The item goes to the pool's global queue, which keeps its
    /// order. So all callers of one response run before the next batch is sent, and their next calls share a request
    /// again.
    /// </summary>
    public void Resume(IMessage? result, Exception? failure)
    {
        response = result;
        error = failure;
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    public void Execute()
    {
        if (error is null)
        {
            completion.SetResult(response);
        }
        else
        {
            completion.SetException(error);
        }
    }

    public void Dispose() => batch.Leave(this);
}
