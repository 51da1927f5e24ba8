using System.ComponentModel;

namespace Loom.Jobs;

// The calls with which a workflow waits: for a time, for a signal, and for a condition that a signal brings about.
public sealed partial class WorkflowContext
{
    // How often the workflow has used each name that need not be unique. The number identifies the call in a replay.
    private readonly Dictionary<string, int> uses = [];

    /// <summary>
    /// Waits durably, in place of <c>Task.Delay</c>. A job that only waits is suspended and frees its worker, but keeps
    /// its place among the jobs of its <see cref="JobOptions.OrderKey"/>.
    /// </summary>
    /// <param name="name">Identifies the wait in a replay. Each step and wait of a job needs its own name.</param>
    /// <param name="delay">
    /// How long to wait, at most 100 years. It counts from <see cref="UtcNow"/>. A negative delay ends
    /// at once.
    /// </param>
    public Task DelayAsync(string name, TimeSpan delay) =>
        Add<NoResult?>(new(JobStepKind.Sleep, name) { Delay = CheckedWait(delay) });

    /// <summary>
    /// Waits durably for the next signal of a type, which a caller sends with <c>JobQueue.SignalAsync</c>. Each signal
    /// is delivered once, in the order of sending, also if it arrived before the wait.
    /// </summary>
    /// <param name="timeout">
    /// How long to wait from <see cref="UtcNow"/>: at most 100 years, or <see cref="Timeout.InfiniteTimeSpan"/>.
    /// </param>
    /// <param name="key">
    /// Tells parallel waits for one type apart. The wait gets only signals whose <see cref="SignalOptions.Key"/> is
    /// equal, and by default only those without a key. Two open waits with the same type and key park the job.
    /// </param>
    /// <returns>
    /// The signal. A wait in a branch that has lost a race takes none.
    /// </returns>
    /// <exception cref="StepFailedException">
    /// No signal arrived in time. A later one is kept for the next wait.
    /// </exception>
    /// <exception cref="JobCanceledException">The job was cancelled, or has passed its deadline.</exception>
    public Task<T> WaitForSignalAsync<T>(TimeSpan timeout, string? key = null)
    {
        SignalAddress address = SignalAddress.Of(JobKindAttribute.OfSignal<T>(Job.Json), key);
        return Add<T>(
            new(JobStepKind.Signal, Numbered(address.Name)) { Delay = CheckedWait(timeout), Address = address }
        );
    }

    /// <summary>
    /// Calls a function for each signal of a type, with or without a key, in the order of sending. The function runs
    /// only while the workflow waits for a condition, a delay or a signal. A signal that comes during a step or a child
    /// stays unread until the next such wait. The function gets all its signals again in each replay.
    /// </summary>
    /// <param name="handler">
    /// Changes variables of the workflow, which can await that with <c>WaitUntilAsync</c>. It cannot take steps. If it
    /// throws, the job is parked.
    /// </param>
    /// <returns>
    /// An object that removes the handler when you dispose of it, so that later signals stay unread. Otherwise the
    /// handler lasts until the workflow ends, or its branch is stopped.
    /// </returns>
    public IDisposable OnSignal<T>(Action<T> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        string kind = JobKindAttribute.OfSignal<T>(Job.Json);
        SignalHandler<T> registration = new(replay, kind, Numbered, handler);
        registration.AwaitNext();
        return registration;
    }

    /// <summary>Makes an async handler an error of the compiler. No code could await it, or see its failure.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [Obsolete(
        "A handler of a signal cannot await. Let it add the signal to a Queue<T>. In the workflow, await job.WaitUntilAsync until that queue has one, and take the steps there.",
        error: true
    )]
    public IDisposable OnSignal<T>(Func<T, Task> handler) =>
        throw new NotSupportedException($"A handler of a signal of the job {Id} cannot await.");

    /// <summary>Waits durably until a condition on the workflow's own variables is true, however long that takes.</summary>
    /// <inheritdoc cref="WaitUntilAsync(string, Func{bool}, TimeSpan)" path="/param|/exception"/>
    public Task WaitUntilAsync(string name, Func<bool> condition) =>
        WaitUntilAsync(name, condition, Timeout.InfiniteTimeSpan);

    /// <summary>Waits durably until a condition on the workflow's own variables is true, or a time has passed.</summary>
    /// <param name="name">Says in the job's timeline what it waits for. It may be used several times.</param>
    /// <param name="condition">
    /// Is checked now, and after each signal and result that the workflow receives. It must not read the time, the
    /// store or a service, because their changes wake no job.
    /// </param>
    /// <param name="timeout">How long to wait from <see cref="UtcNow"/>, at most 100 years.</param>
    /// <returns>False if the time has passed first.</returns>
    /// <exception cref="JobCanceledException">The job was cancelled, or has passed its deadline.</exception>
    public async Task<bool> WaitUntilAsync(string name, Func<bool> condition, TimeSpan timeout)
    {
        ArgumentNullException.ThrowIfNull(condition);
        bool holds = false;
        StepCall wait = new(JobStepKind.Condition, Numbered(name)) { Delay = CheckedWait(timeout), Condition = Check };
        if (replay.Branches.Current.StopReason is not null || !Check())
        {
            await replay.AddAsync<NoResult?>(wait).ConfigureAwait(false);
        }

        return holds;

        bool Check()
        {
            replay.RunCallback(() => holds = condition());
            return holds;
        }
    }

    /// <summary>
    /// Returns the length of a wait. A negative one stays negative: the workflow has computed the time until a date
    /// that has passed, and a signal that was stored after that date is too late.
    /// </summary>
    private static TimeSpan CheckedWait(TimeSpan wait)
    {
        if (wait == Timeout.InfiniteTimeSpan)
        {
            return JobRecord.LongestWait;
        }

        if (wait > TimeSpan.Zero)
        {
            JobOptions.CheckWait(wait);
        }

        return wait < -JobRecord.LongestWait ? -JobRecord.LongestWait : wait;
    }

    /// <summary>Returns a name with the number of this use of it, such as <c>approve#2</c>.</summary>
    private string Numbered(string name)
    {
        JobKeys.CheckNewId(name, nameof(name));
        if (!replay.AcceptsCall())
        {
            return name;
        }

        // A wait must not take the number of a dropped one, or it would get that one's old signal.
        do
        {
            uses[name] = uses.GetValueOrDefault(name) + 1;
        } while (replay.IsDropped($"{name}#{uses[name]}"));

        return $"{name}#{uses[name]}";
    }
}
