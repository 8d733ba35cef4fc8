package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.Lock;
import holdfast.LockOptions;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.expression.Expression;
import org.springframework.expression.ParserContext;
import org.springframework.expression.common.CompositeStringExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Implements {@link Locked}. */
final class LockInterceptor implements MethodInterceptor {
    private static final boolean HAS_TRANSACTIONS = ClassUtils.isPresent(
            "org.springframework.transaction.TransactionManager", LockInterceptor.class.getClassLoader());

    private static final Set<String> ASYNC_RESPONSES = Set.of(
            "DeferredResult", "WebAsyncTask", "StreamingResponseBody", "ResponseBodyEmitter", "SseEmitter");

    private record Plan(List<Expression> name, LockOptions options) {
    }

    private final Supplier<HoldfastClient> client;
    private final Environment environment;
    private final Map<Method, Plan> plans = new ConcurrentHashMap<>();

    LockInterceptor(Supplier<HoldfastClient> client, Environment environment) {
        this.client = client;
        this.environment = environment;
    }

    @Override
    public Object invoke(MethodInvocation call) throws Throwable {
        Method method =
                AopUtils.getMostSpecificMethod(call.getMethod(), AopUtils.getTargetClass(call.getThis()));
        Plan plan = plans.computeIfAbsent(method, this::plan);
        String name = evaluate(plan, method, call);
        try {
            return client.get().callWithLock(name, plan.options(), lock -> proceed(call, lock));
        } catch (InterruptedException e) {
            throw ReflectionUtils.declaresException(method, InterruptedException.class) ? e
                    : Cluster.interrupted("waiting for lock " + name, e);
        }
    }

    private Object proceed(MethodInvocation call, Lock lock) throws Exception {
        if (HAS_TRANSACTIONS) {
            LockedTransactions.holdUntilCompletion(client.get(), lock);
        }
        Runnable leave = Locks.enter(lock);
        try {
            Object result = call.proceed();
            if (result instanceof Future<?> future) {
                await(future);
            }
            return result;
        } catch (Throwable e) {
            ReflectionUtils.rethrowException(e);
            return null;
        } finally {
            leave.run();
        }
    }

    /** With Async, Spring would wait for the future only after the release. It also reports the failure. */
    private static void await(Future<?> future) throws InterruptedException {
        try {
            future.get();
        } catch (ExecutionException | CancellationException e) {
            return;
        } catch (InterruptedException e) {
            future.cancel(true);
            throw e;
        }
    }

    private Plan plan(Method method) {
        Class<?> result = method.getReturnType();
        boolean isAsync = AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class);
        boolean returnsEarly = Future.class.isAssignableFrom(result) ? !isAsync
                : CompletionStage.class.isAssignableFrom(result)
                        || isRunBySpringMvc(ResolvableType.forMethodReturnType(method))
                        || KotlinDetector.isSuspendingFunction(method)
                        || ReactiveAdapterRegistry.getSharedInstance().getAdapter(result) != null;
        Assert.state(!returnsEarly, "@Locked would release the lock before the work of " + method.getName()
                + " ends; use HoldfastClient.async() for asynchronous work");
        Locked locked = AnnotatedElementUtils.findMergedAnnotation(method, Locked.class);
        Expression name = new SpelExpressionParser().parseExpression(
                environment.resolveRequiredPlaceholders(locked.value()), ParserContext.TEMPLATE_EXPRESSION);
        return new Plan(name instanceof CompositeStringExpression parts ? List.of(parts.getExpressions())
                : List.of(name),
                LockOptions.defaults().reentrant().maxWait(duration(locked.maxWait()))
                        .ttl(duration(locked.ttl())));
    }

    private static boolean isRunBySpringMvc(ResolvableType type) {
        Class<?> result = type.toClass();
        return result.getName().equals("org.springframework.http.ResponseEntity")
                ? isRunBySpringMvc(type.getGeneric())
                : result == Callable.class || result.getName().startsWith("org.springframework.web.")
                        && ASYNC_RESPONSES.contains(result.getSimpleName());
    }

    private Duration duration(String text) {
        return DurationStyle.detectAndParse(environment.resolveRequiredPlaceholders(text));
    }

    /** A template would omit a null, so a misspelled parameter would give all calls the same lock. */
    private static String evaluate(Plan plan, Method method, MethodInvocation call) {
        var variables = new MethodBasedEvaluationContext(call.getThis(), method, call.getArguments(),
                new DefaultParameterNameDiscoverer());
        return plan.name().stream().map(part -> {
            String text = part.getValue(variables, String.class);
            Assert.notNull(text, () -> part.getExpressionString() + " is null in @Locked of "
                    + method.getName()
                    + "; check the parameter's name, and compile with -parameters");
            return text;
        }).collect(Collectors.joining());
    }
}
