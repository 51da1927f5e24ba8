using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Loom.Store.Hosting;
using Loom.Store.Jobs;
using Loom.Store.Records;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom;

// Workers, handlers and schedules of jobs.
public sealed partial class LoomBuilder
{
    internal const string DefaultQueue = "default";

    private const string Reflects =
        "This call uses reflection. In a trimmed or native program, call AddJobHandler<TJob, THandler>.";

    /// <summary>
    /// Makes this process run the kinds of job for which a class is an <see cref="IJobHandler{TJob}"/>. The handlers of one
    /// queue share one worker, which claims only their kinds. An injected <see cref="LoomJobs"/> refuses other kinds.
    /// </summary>
    /// <param name="queue">The queue's name, which is also the key of its <see cref="LoomJobs"/> among the services.</param>
    /// <param name="configure">Changes the settings of the queue's worker.</param>
    /// <typeparam name="THandler">It is added as a scoped service, unless the host has it already.</typeparam>
    /// <exception cref="InvalidOperationException">The class handles no kind, or the queue has a handler for one of its kinds.</exception>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public LoomBuilder AddJobHandler<THandler>(string queue = DefaultQueue, Action<JobWorkerOptions>? configure = null)
        where THandler : class
    {
        Type[] payloads =
        [
            .. typeof(THandler)
                .GetInterfaces()
                .Where(one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IJobHandler<>))
                .Select(one => one.GenericTypeArguments[0]),
        ];
        if (payloads.Length == 0)
        {
            throw new InvalidOperationException(
                $"{typeof(THandler).Name} is no IJobHandler<TJob>. Implement that for each type of payload."
            );
        }

        QueueHandlers handlers = HandlersOf(queue, configure);
        MethodInfo add = typeof(LoomBuilder).GetMethod(nameof(Add), BindingFlags.NonPublic | BindingFlags.Instance)!;
        foreach (Type payload in payloads)
        {
            add.MakeGenericMethod(payload, typeof(THandler))
                .Invoke(this, BindingFlags.DoNotWrapExceptions, null, [handlers], null);
        }

        return this;
    }

    /// <summary>Makes this process run one kind of job, without reflection: for a trimmed or native program.</summary>
    /// <param name="queue">The queue's name.</param>
    /// <param name="configure">Changes the settings of the queue's worker.</param>
    /// <exception cref="InvalidOperationException">The queue has a handler for this kind.</exception>
    public LoomBuilder AddJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(string queue = DefaultQueue, Action<JobWorkerOptions>? configure = null)
        where THandler : class, IJobHandler<TJob>
    {
        Add<TJob, THandler>(HandlersOf(queue, configure));
        return this;
    }

    /// <summary>Adds a middleware around the handlers of all queues of this host, as a scoped service.</summary>
    public LoomBuilder AddJobMiddleware<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T
    >()
        where T : class, IJobMiddleware
    {
        Services.TryAddEnumerable(ServiceDescriptor.Scoped<IJobMiddleware, T>());
        return this;
    }

    /// <summary>
    /// Adds a recurring job, as <see cref="LoomJobs.ScheduleAsync"/> does. The host stores it after its start, and tries
    /// until the cluster has a quorum. Removing this call does not remove the schedule: <see cref="LoomJobs.UnscheduleAsync"/> does.
    /// Each definition is stored only once, so a server that restarts does not undo a later change (<see cref="JobScheduleOptions.Version"/>).
    /// </summary>
    /// <param name="queue">The queue that gets the jobs.</param>
    /// <param name="name">The schedule's name in that queue.</param>
    /// <param name="cron">Five fields, or six with seconds first.</param>
    /// <param name="payload">The payload of each job. Its type gives their kind.</param>
    /// <param name="options">Time zone, catching up, priority and attempts.</param>
    /// <exception cref="ArgumentException">
    /// At once: a name, the expression or the time zone is wrong. At the host's start: its injected queue refuses the kind.
    /// </exception>
    public LoomBuilder AddJobSchedule<T>(
        string queue,
        string name,
        string cron,
        T payload,
        JobScheduleOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(payload);
        return AddSchedule(
            queue,
            name,
            cron,
            store => StoreJson.Of<T>(store.JsonOptions).Serialize(payload),
            JobScheduleOptions.For<T>(options)
        );
    }

    /// <summary>The queue of a service key: its name, or <c>STORE/NAME</c> for a keyed store. It knows the host's kinds.</summary>
    internal static LoomJobs QueueIn(IServiceProvider provider, string key)
    {
        int slash = key.LastIndexOf('/');
        return QueueIn(provider, slash < 0 ? null : key[..slash], key[(slash + 1)..]);
    }

    private static LoomJobs QueueIn(IServiceProvider provider, string? store, string queue)
    {
        QueueHandlers? own = provider.GetKeyedService<QueueHandlers>((store, queue));
        return new(StoreIn(provider, store), queue)
        {
            KnownKinds = own?.Kinds,
            QueuesOfKinds = own is not null
                ? null
                : provider
                    .GetServices<QueueHandlers>()
                    .SelectMany(other => other.Kinds, (other, kind) => (kind, other.ServiceKey))
                    .ToLookup(one => one.kind, one => one.ServiceKey),
        };
    }

    /// <summary>The payload waits until the host is built: only then the JSON options of the store are known.</summary>
    private LoomBuilder AddSchedule(
        string queue,
        string name,
        string cron,
        Func<ILoomStore, ReadOnlyMemory<byte>> payload,
        JobScheduleOptions options
    )
    {
        JobKeys.CheckName(queue, nameof(queue));
        JobSchedule schedule = Timetable.Checked(name, cron, default, options, TimeProvider.System.GetUtcNow());
        Services.AddSingleton<IHostedService>(provider => new JobScheduleService(
            QueueFor(schedule, provider, queue),
            schedule with
            {
                Payload = payload(GetStore(provider)).ToArray(),
            },
            provider.GetService<ILoggerFactory>()?.CreateLogger(JobLog.Category) ?? NullLogger.Instance
        )
        {
            Opened = OpenedOf(provider),
        });
        return this;
    }

    /// <summary>Handlers may be added after the schedule, so only a host that was built can check its kind.</summary>
    private LoomJobs QueueFor(JobSchedule schedule, IServiceProvider provider, string queue)
    {
        LoomJobs jobs = QueueIn(provider, Name, queue);
        jobs.RequireKnown(
            schedule.Options.Kind!,
            $"add the schedule {schedule.Name} on those servers, or through new LoomJobs(store, queue).ScheduleAsync"
        );
        return jobs;
    }

    private void Add<TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        QueueHandlers handlers
    )
        where THandler : class, IJobHandler<TJob>
    {
        string kind = JobKindAttribute.Of<TJob>()
            ?? throw new InvalidOperationException(
                $"The payload {typeof(TJob).Name} has no kind. Use a record of your own, or give it a [JobKind]."
            );
        JobKeys.CheckName(kind, nameof(kind));
        Services.TryAddScoped<THandler>();
        handlers.Add(kind, (scope, job, token) =>
            scope.GetRequiredService<THandler>().RunAsync(job.GetPayload<TJob>(), job, token)
        );
    }

    /// <summary>The first call for a queue adds its worker.</summary>
    private QueueHandlers HandlersOf(string queue, Action<JobWorkerOptions>? configure)
    {
        ThrowIfAsync(configure);
        JobKeys.CheckName(queue, nameof(queue));
        if (
            Services
                .FirstOrDefault(one =>
                    one.ServiceType == typeof(QueueHandlers) && Equals(one.ServiceKey, (Name, queue))
                )
                ?.KeyedImplementationInstance
            is not QueueHandlers handlers
        )
        {
            Services.AddKeyedSingleton((Name, queue), handlers = new QueueHandlers(queue, Name));
            Services.AddSingleton(handlers);
            Services.AddSingleton<IHostedService>(provider => new JobWorkerService(
                QueueIn(provider, Name, queue),
                provider,
                handlers
            )
            {
                Opened = OpenedOf(provider),
            });
        }

        configure?.Invoke(handlers.Options);
        _ = handlers.Options.Checked();
        return handlers;
    }
}
