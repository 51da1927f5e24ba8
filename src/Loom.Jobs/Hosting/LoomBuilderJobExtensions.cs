using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using Loom;
using Loom.Core.Records;
using Loom.Jobs;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Adds queues, handlers and schedules of jobs to a host, after <c>AddLoom</c> or <c>AddLoomClient</c>.
/// </summary>
public static class LoomBuilderJobExtensions
{
    private const string DefaultQueue = "default";

    private const string Reflects =
        "This call uses reflection. In a trimmed or native program, call AddJobHandler<TJob, THandler>.";

    /// <summary>
    /// Lets services ask for a <see cref="JobQueue"/>, in a process that enqueues jobs and runs none. The other
    /// <c>AddJob…</c> methods do this too.
    /// </summary>
    /// <param name="builder">What <c>AddLoom</c> or <c>AddLoomClient</c> has returned.</param>
    /// <returns>The same builder.</returns>
    /// <remarks>
    /// A plain <see cref="JobQueue"/> is the queue <c>default</c>. For another queue, use
    /// <c>[FromKeyedServices("QUEUE")]</c>. For a queue of a keyed store, the key is <c>STORE/QUEUE</c>.
    /// </remarks>
    public static LoomBuilder AddJobs(this LoomBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddKeyedSingleton(KeyedService.AnyKey, (provider, key) => QueueIn(provider, $"{key}"));
        if (builder.Name is null)
        {
            builder.Services.TryAddSingleton(provider => provider.GetRequiredKeyedService<JobQueue>(DefaultQueue));
        }

        return builder;
    }

    /// <summary>
    /// Runs jobs in this process, with a class that implements <see cref="IJobHandler{TJob}"/> for one or more types of
    /// payload. All handlers of a queue share one worker, which takes only the kinds of job that they handle.
    /// </summary>
    /// <param name="builder">What <c>AddLoom</c> or <c>AddLoomClient</c> has returned.</param>
    /// <param name="queue">
    /// The name of the queue, which is also the service key of its <see cref="JobQueue"/>. That injected queue refuses
    /// to enqueue a kind for which this host has no handler.
    /// </param>
    /// <param name="configure">Changes the options of the queue's worker.</param>
    /// <typeparam name="THandler">
    /// The handler. It is added as a scoped service, unless the host has it already.
    /// </typeparam>
    /// <returns>The same builder.</returns>
    /// <exception cref="InvalidOperationException">
    /// The class handles no kind, or the queue already has a handler for one of its kinds.
    /// </exception>
    /// <example>
    /// <code>
    /// builder.Services.AddLoom(builder.Configuration.GetSection("Loom"))
    ///     .AddJobHandler&lt;Mailer&gt;("mail", worker => worker.MaxConcurrency = 4);
    /// </code>
    /// </example>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static LoomBuilder AddJobHandler<THandler>(
        this LoomBuilder builder,
        string queue = DefaultQueue,
        Action<JobWorkerOptions>? configure = null
    )
        where THandler : class
    {
        Type[] handled =
        [
            .. typeof(THandler)
                .GetInterfaces()
                .Where(one =>
                    one.IsGenericType
                    && (
                        one.GetGenericTypeDefinition() == typeof(IJobHandler<>)
                        || one.GetGenericTypeDefinition() == typeof(IWorkflow<>)
                    )
                ),
        ];
        if (handled.Length == 0)
        {
            throw new InvalidOperationException(
                $"{typeof(THandler).Name} is no IJobHandler<TJob> and no IWorkflow<TJob>. Implement one of them for each type of payload."
            );
        }

        QueueHandlers handlers = HandlersOf(builder, queue, configure);
        MethodInfo add = typeof(LoomBuilderJobExtensions).GetMethod(
            nameof(Add),
            BindingFlags.NonPublic | BindingFlags.Static
        )!;
        foreach (Type one in handled)
        {
            add.MakeGenericMethod(one.GenericTypeArguments[0], typeof(THandler))
                .Invoke(null, BindingFlags.DoNotWrapExceptions, null, [builder, handlers], null);
        }

        return builder;
    }

    /// <summary>
    /// Runs one kind of job in this process. This overload needs no reflection, so it suits a trimmed or native
    /// program.
    /// </summary>
    /// <param name="builder">What <c>AddLoom</c> or <c>AddLoomClient</c> has returned.</param>
    /// <param name="queue">The name of the queue.</param>
    /// <param name="configure">Changes the options of the queue's worker.</param>
    /// <typeparam name="TJob">The type of the payload.</typeparam>
    /// <typeparam name="THandler">
    /// The handler. It is added as a scoped service, unless the host has it already.
    /// </typeparam>
    /// <returns>The same builder.</returns>
    /// <exception cref="InvalidOperationException">The queue already has a handler for this kind.</exception>
    public static LoomBuilder AddJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this LoomBuilder builder, string queue = DefaultQueue, Action<JobWorkerOptions>? configure = null)
        where THandler : class
    {
        Add<TJob, THandler>(builder, HandlersOf(builder, queue, configure));
        return builder;
    }

    /// <summary>
    /// Adds a middleware, as a scoped service, that runs around the handlers of all queues of this host.
    /// </summary>
    /// <param name="builder">What <c>AddLoom</c> or <c>AddLoomClient</c> has returned.</param>
    /// <returns>The same builder.</returns>
    public static LoomBuilder AddJobMiddleware<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T
    >(this LoomBuilder builder)
        where T : class, IJobMiddleware
    {
        builder.AddJobs();
        builder.Services.TryAddEnumerable(ServiceDescriptor.Scoped<IJobMiddleware, T>());
        return builder;
    }

    /// <summary>
    /// Declares a recurring job. The host stores the schedule after its start, as soon as the cluster has a quorum.
    /// </summary>
    /// <param name="builder">What <c>AddLoom</c> or <c>AddLoomClient</c> has returned.</param>
    /// <param name="queue">The queue that gets the jobs.</param>
    /// <param name="name">The name of the schedule in that queue.</param>
    /// <param name="cron">A cron expression with five fields, or six with the seconds first.</param>
    /// <param name="payload">The payload of each job. Its type gives the kind of the jobs.</param>
    /// <param name="options">The time zone, what to do about missed times, and the options of the jobs.</param>
    /// <returns>The same builder.</returns>
    /// <remarks>
    /// Each definition is stored only once, so an old server that restarts does not undo a later change (see
    /// <see cref="JobScheduleOptions.Version"/>). Deleting this call does not remove the schedule: call
    /// <see cref="JobQueue.UnscheduleAsync"/> for that.
    /// </remarks>
    /// <exception cref="ArgumentException">
    /// A name, the expression or the time zone is wrong. The host's start throws this too if the host has handlers for
    /// the queue, but none for this kind.
    /// </exception>
    public static LoomBuilder AddJobSchedule<T>(
        this LoomBuilder builder,
        string queue,
        string name,
        string cron,
        T payload,
        JobScheduleOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(payload);
        return AddSchedule(builder, queue, name, cron, payload, JobScheduleOptions.For<T>(options));
    }

    /// <summary>
    /// Creates the queue for a service key, which is the queue's name, or <c>STORE/NAME</c> for a keyed store. That
    /// queue knows which kinds the host handles.
    /// </summary>
    private static JobQueue QueueIn(IServiceProvider provider, string key)
    {
        int slash = key.LastIndexOf('/');
        return QueueIn(provider, slash < 0 ? null : key[..slash], key[(slash + 1)..]);
    }

    private static JobQueue QueueIn(IServiceProvider provider, string? store, string queue)
    {
        QueueHandlers? own = provider.GetKeyedService<QueueHandlers>((store, queue));
        return new(LoomBuilder.StoreIn(provider, store), queue)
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

    /// <summary>
    /// Adds the hosted service that stores a schedule. The payload is serialized only when the host is built, because
    /// the store's JSON options are not known before.
    /// </summary>
    private static LoomBuilder AddSchedule<T>(
        LoomBuilder builder,
        string queue,
        string name,
        string cron,
        T payload,
        JobScheduleOptions options
    )
    {
        JobKeys.CheckName(queue, nameof(queue));
        JobSchedule schedule = Timetable.Checked(name, cron, default, options, TimeProvider.System.GetUtcNow());
        HostSchedule Define(IServiceProvider provider)
        {
            JsonSerializerOptions? json = builder.GetStore(provider).JsonOptions;
            byte[] bytes = StoreJson.Of<T>(json).Serialize(payload).ToArray();
            return new(schedule with { Payload = bytes }, stored => JobValues.CanRead<T>(stored, json));
        }

        builder.AddJobs();
        builder.Services.AddKeyedSingleton((builder.Name, queue), (provider, _) => Define(provider));
        builder.Services.AddSingleton<IHostedService>(provider => new JobScheduleService(
            QueueFor(builder, schedule, provider, queue),
            Define(provider).Schedule,
            provider.GetService<ILoggerFactory>()?.CreateLogger(JobLog.Category) ?? NullLogger.Instance
        )
        {
            Opened = builder.OpenedOf(provider),
        });
        return builder;
    }

    /// <summary>
    /// Creates the queue for a schedule, and checks the schedule's kind. That is possible only when the host is built,
    /// because handlers may be added after the schedule.
    /// </summary>
    private static JobQueue QueueFor(LoomBuilder builder, JobSchedule schedule, IServiceProvider provider, string queue)
    {
        JobQueue jobs = QueueIn(provider, builder.Name, queue);
        jobs.RequireKnown(
            schedule.Options.Kind!,
            $"add the schedule {schedule.Name} on those servers, or through new JobQueue(store, queue).ScheduleAsync"
        );
        return jobs;
    }

    private static void Add<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(LoomBuilder builder, QueueHandlers handlers)
        where THandler : class
    {
        string kind = JobKindAttribute.Of<TJob>()
            ?? throw new InvalidOperationException(
                $"The payload {typeof(TJob).Name} has no kind. Use a record of your own, or give it a [JobKind]."
            );
        JobKeys.CheckName(kind, nameof(kind));
        if (typeof(THandler).IsAssignableTo(typeof(IJobHandler<TJob>)))
        {
            builder.Services.TryAddScoped<THandler>();
            handlers.Add(kind, (scope, job, token) =>
                ((IJobHandler<TJob>)scope.GetRequiredService<THandler>()).RunAsync(job.GetPayload<TJob>(), job, token)
            );
        }
        else
        {
            WorkflowRegistration.Add<TJob, THandler>(builder.Services, handlers, kind);
        }
    }

    /// <summary>
    /// Returns the handlers of a queue, and applies the options of its worker. The first call for a queue also adds
    /// that worker to the host.
    /// </summary>
    private static QueueHandlers HandlersOf(LoomBuilder builder, string queue, Action<JobWorkerOptions>? configure)
    {
        LoomBuilder.ThrowIfAsync(configure);
        JobKeys.CheckName(queue, nameof(queue));
        builder.AddJobs();
        if (
            builder
                .Services.FirstOrDefault(one =>
                    one.ServiceType == typeof(QueueHandlers) && Equals(one.ServiceKey, (builder.Name, queue))
                )
                ?.KeyedImplementationInstance
            is not QueueHandlers handlers
        )
        {
            handlers = new QueueHandlers(queue, builder.Name);
            builder.Services.AddKeyedSingleton((builder.Name, queue), handlers);
            builder.Services.AddSingleton(handlers);
            builder.Services.AddSingleton<IHostedService>(provider => new JobWorkerService(
                QueueIn(provider, builder.Name, queue),
                provider,
                handlers
            )
            {
                Opened = builder.OpenedOf(provider),
            });
        }

        configure?.Invoke(handlers.Options);
        _ = handlers.Options.Checked();
        return handlers;
    }
}
