using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Jobs;

/// <summary>Lets a host run the jobs of one kind through an <see cref="IWorkflow{TJob}"/>.</summary>
internal static class WorkflowRegistration
{
    public static void Add<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(IServiceCollection services, QueueHandlers handlers, string kind)
    {
        if (!typeof(THandler).IsAssignableTo(typeof(IWorkflow<TJob>)))
        {
            throw new InvalidOperationException(
                $"{typeof(THandler).Name} is no IJobHandler<{typeof(TJob).Name}> and no IWorkflow<{typeof(TJob).Name}>. Implement one of them."
            );
        }

        int version = typeof(THandler).GetCustomAttribute<JobVersionAttribute>()?.Version ?? 1;
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        handlers.Versions[kind] = version;
        handlers.Checks.Add(() => RequireNoScopedService(services, typeof(THandler), typeof(THandler), []));
        handlers.Add(kind, (_, job, _) =>
        {
            // Each replay gets a new object, so that its fields start with the same values as in the first run.
            IServiceProvider root = job.Services!;
            Task RunAsync(WorkflowContext context) =>
                ((IWorkflow<TJob>)ActivatorUtilities.CreateInstance<THandler>(root)!).RunAsync(
                    context.GetPayload<TJob>(),
                    context
                );
            return job.RunWorkflowAsync(RunAsync, version);
        });
    }

    /// <summary>
    /// Throws if a workflow's constructor needs a scoped service, directly or through transient ones. Parallel steps
    /// would share that service, and a <c>DbContext</c> would then save the rows of one step twice.
    /// </summary>
    private static void RequireNoScopedService(
        IServiceCollection services,
        Type workflow,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] Type made,
        HashSet<Type> seen
    )
    {
        foreach (
            Type needed in made.GetConstructors()
                .SelectMany(one => one.GetParameters())
                .Select(one => one.ParameterType)
        )
        {
            Type open = needed.IsGenericType ? needed.GetGenericTypeDefinition() : needed;
            ServiceDescriptor? service = services.LastOrDefault(one => one.ServiceType == needed)
                ?? services.LastOrDefault(one => one.ServiceType == open);
            if (service?.Lifetime == ServiceLifetime.Scoped || (made == workflow && needed == typeof(IServiceProvider)))
            {
                throw new InvalidOperationException(
                    $"The workflow {workflow.Name} needs the scoped service {needed.Name}, which all its steps would share. Get what needs it from job.Services inside each step."
                );
            }

            if (
                service is { Lifetime: ServiceLifetime.Transient, IsKeyedService: false, ImplementationType: not null }
                && seen.Add(needed)
            )
            {
                RequireNoScopedService(services, workflow, service.ImplementationType, seen);
            }
        }
    }
}
